"""A per-user rate limit across all workers. The worker that owns a user counts the requests."""

# mypy: disable-error-code="import-not-found, import-untyped"

from __future__ import annotations

import itertools
import logging
import os
from collections.abc import Iterator
from contextlib import suppress

from cachetools import TTLCache
from cluster_gossip import Change, GossipError, Node, NotFoundError

TOPIC = "rate-limit"
# Other members of the cluster, such as a script, must not own users.
TAG = "service=prices"
LIMIT = int(os.getenv("RATE_LIMIT", "100"))
WINDOW = int(os.getenv("RATE_WINDOW", "60"))
TIMEOUT = float(os.getenv("RATE_TIMEOUT", "0.25"))
# A reload stops several workers at once, so the next owner may be leaving too.
RETRIES = 3

logger = logging.getLogger(__name__)
# A window starts with the user's first request, so the hosts need no synchronized clocks.
counters: TTLCache[str, Iterator[int]] = TTLCache(maxsize=100_000, ttl=WINDOW)


async def count(request: Change) -> bool:
    """Runs at the user's owner."""
    return bool(next(counters.setdefault(request.as_type(str), itertools.count())) < LIMIT)


async def ask_owner(node: Node, user: str) -> bool:
    owner = node.owners(user, tag=TAG)[0]
    reply = await node.request_async(TOPIC, user, to=owner.id, timeout=TIMEOUT)
    return reply.value is True


async def allows(node: Node, user: str) -> bool:
    try:
        for _ in range(RETRIES):
            # The owner left after the lookup. No handler has run, so a retry cannot count twice.
            with suppress(NotFoundError):
                return await ask_owner(node, user)
        return await ask_owner(node, user)
    except GossipError as error:
        # Fail open: an owner that has just crashed must not lock its users out.
        logger.warning("rate limit not checked: %s", error)
        return True
