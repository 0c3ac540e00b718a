"""Reads many topics in order, on the event loop that waits for their messages."""

from __future__ import annotations

import asyncio
import itertools
import threading
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from ctypes import c_uint64
from weakref import WeakSet

from . import _signals, errors
from ._constants import Kind
from ._native import BATCH, Queue
from ._node import Node
from ._records import Change

#: Seconds until the background thread takes over from an event loop that has stopped.
_STANDBY = 1.0

Unsubscribe = Callable[[], None]


class Reader:
    """Calls a handler for each message, with ``lock`` held.

    ``Node.on_message`` would pass every message through the callback thread, which costs more CPU
    time than the rest of a delivery. Here a thread reads only while no event loop does.
    """

    def __init__(self, node: Node, lock: threading.RLock, on_closed: Callable[[], None]) -> None:
        self._node, self._lock = node, lock
        self._on_closed = on_closed
        # Set when a subscription ends with the node, to cut the thread's sleep short.
        self._interrupted = threading.Event()
        self._queue = Queue()
        self._unread: deque[Change] = deque()
        self._handlers: dict[int, Callable[[Change], None]] = {}
        self._tags = itertools.count(1)
        self._loops: WeakSet[asyncio.AbstractEventLoop] = WeakSet()
        self._descriptor = self._queue.fd()

    def start(self) -> None:
        threading.Thread(target=self._run, name="cluster-gossip-channels", daemon=True).start()

    def listen(self, topic: str, handler: Callable[[Change], None]) -> Unsubscribe:
        tag, subscription = next(self._tags), c_uint64()
        with self._lock:
            self._node._listener(topic, False, wait_later=True)(self._queue, tag, subscription)
            self._handlers[tag] = handler

        def unsubscribe() -> None:
            # The status is irrelevant: the subscription may have ended with its node.
            self._queue.library.gossip_unsubscribe(subscription)
            del self._handlers[tag]

        return unsubscribe

    def attach(self, loop: asyncio.AbstractEventLoop) -> None:
        """Makes the running loop read until it closes. Requires the lock."""
        if self._descriptor is not None and loop not in self._loops:
            loop.add_reader(self._descriptor, self._read_batch)
            self._loops.add(loop)

    def catch_up(self) -> None:
        """Handles all messages that have arrived."""
        while self._read_batch() >= BATCH:
            pass

    def _read_batch(self) -> int:
        with self._lock:
            self._queue.take(self._unread, 0)
            count = len(self._unread)
            while self._unread:
                change = self._unread.popleft()
                if change.kind is Kind.MESSAGE and (handler := self._handlers.get(change.tag)):
                    handler(change)
                elif change.kind is Kind.CLOSED and self._node.closed:
                    self._interrupted.set()
            return count

    def _run(self) -> None:
        _signals.block()
        # The queues are freed at exit.
        with suppress(errors.GossipError):
            wakeups = Queue()
            while not self._node.closed:
                with self._lock:
                    has_loop = any(loop.is_running() for loop in self._loops)
                if has_loop:
                    self._interrupted.wait(_STANDBY)
                    continue
                self._queue.notify(wakeups, 0, c_uint64())
                while not (wakeups.take(deque(), -1) or self._node.closed):
                    pass
                self._read_batch()
            self._on_closed()
