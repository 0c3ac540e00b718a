"""An in-process cache that any worker of any replica can invalidate."""

# mypy: disable-error-code="import-not-found, import-untyped"

from __future__ import annotations

from collections.abc import Awaitable, Callable
from contextlib import suppress

from cachetools import TTLCache
from cluster_gossip import Kind, Node


class Cache[T]:
    """Caches the results of `load`. Use it from one event loop, and run `listen` in a task."""

    def __init__(
        self, node: Node, topic: str, load: Callable[[str], Awaitable[T]], ttl: float
    ) -> None:
        self._node = node
        self._topic = topic
        self._load = load
        # The TTL bounds staleness during a network partition, when invalidations cannot arrive.
        self._items: TTLCache[str, T] = TTLCache(maxsize=10_000, ttl=ttl)
        self._evictions = 0
        # Subscribe before anything is cached. `initial` includes the messages of a publisher that
        # has already left by the time this node hears of it.
        kinds = Kind.APPENDED | Kind.MEMBER_DEAD
        self._changes = node.changes_async(kinds=kinds, key=topic, initial=True)

    async def get(self, key: str) -> T:
        with suppress(KeyError):
            cached: T = self._items[key]
            return cached
        evictions = self._evictions
        value = await self._load(key)
        # If an invalidation arrived during the load, the value may already be stale.
        if evictions == self._evictions:
            self._items[key] = value
        return value

    def invalidate(self, key: str) -> int:
        """Call this after the database commit. Returns a position for `wait_held`."""
        self._evict(key)
        return self._node.append(self._topic, key)

    async def listen(self) -> None:
        """Applies invalidations until the node closes."""
        async for change in self._changes:
            # After a gap, the missed keys are unknown. A worker that died may have committed a
            # write without publishing its invalidation.
            if change.gap or change.kind == Kind.MEMBER_DEAD:
                self._evict_all()
            elif change.kind == Kind.APPENDED:
                self._evict(str(change.value))

    def _evict(self, key: str) -> None:
        self._evictions += 1
        self._items.pop(key, None)

    def _evict_all(self) -> None:
        self._evictions += 1
        self._items.clear()
