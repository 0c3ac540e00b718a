"""A per-user rate limit across all workers. The worker that owns a user counts the requests."""

# mypy: disable-error-code="import-not-found, import-untyped"

from __future__ import annotations

import itertools
import logging
import os
from collections.abc import Iterator

from cachetools import TTLCache
from cluster_gossip import Change, GossipError, Node

TOPIC = "rate-limit"
LIMIT = int(os.getenv("RATE_LIMIT", "100"))
WINDOW = int(os.getenv("RATE_WINDOW", "60"))
TIMEOUT = float(os.getenv("RATE_TIMEOUT", "0.25"))

logger = logging.getLogger(__name__)
# A window starts with the user's first request, so the hosts need no synchronized clocks.
counters: TTLCache[str, Iterator[int]] = TTLCache(maxsize=100_000, ttl=WINDOW)


async def count(request: Change) -> bool:
    """Runs at the user's owner."""
    return bool(next(counters.setdefault(request.as_type(str), itertools.count())) < LIMIT)


async def allows(node: Node, user: str) -> bool:
    try:
        reply = await node.request_async(TOPIC, user, key=user, timeout=TIMEOUT)
    except GossipError as error:
        # Fail open: an owner that has just crashed must not lock its users out.
        logger.warning("rate limit not checked: %s", error)
        return True
    return reply.value is True
