"""Keeps a python-socketio server's own events behind the events that it has already received.

Server A emits "result", which is now in the queue of server B's listener. B then emits "done".
python-socketio passes that event directly to B's clients, so it would overtake "result". B
therefore first sends a marker to its own listener, and waits until the listener has reached the
marker.
"""

from __future__ import annotations

import asyncio
import secrets
from collections.abc import Iterator
from concurrent import futures
from contextlib import contextmanager

from . import errors
from ._node import Node
from ._records import Change

#: Seconds without progress after which a listener is skipped, like a paused worker. The listener
#: runs the application's callbacks, which may themselves be waiting for the emit.
_STALL = 0.25
_MARKER = b"\1marker:"


class Backlog:
    """The progress of one listener."""

    def __init__(self, node: Node, topic: str) -> None:
        self._node = node
        self._topic = topic
        self._markers: dict[bytes, futures.Future[None]] = {}
        self._position = 0
        self._stalled_at: int | None = None
        #: The listener's thread, greenlet or task, which must not wait for itself.
        self.runner: object = None

    def advance(self, message: Change) -> bool:
        """Records that the listener has reached a message. Returns whether it is a marker."""
        self._position += 1
        if message.gap:
            # A full receive buffer may have dropped markers too.
            for marker in list(self._markers):
                self._release(marker)
        elif message.raw.startswith(_MARKER):
            self._release(message.raw)
            return True
        return False

    def wait(self) -> None:
        with self._marker() as reached:
            for timeout in self._timeouts(reached):
                futures.wait([reached], timeout)

    async def wait_async(self) -> None:
        with self._marker() as reached:
            for timeout in self._timeouts(reached):
                await asyncio.wait([asyncio.wrap_future(reached)], timeout=timeout)

    def _timeouts(self, reached: futures.Future[None]) -> Iterator[float]:
        while not reached.done() and self._stalled_at != self._position:
            position = self._position
            yield _STALL
            if position == self._position:
                self._stalled_at = position

    @contextmanager
    def _marker(self) -> Iterator[futures.Future[None]]:
        marker = _MARKER + secrets.token_bytes(8)
        reached: futures.Future[None] = futures.Future()
        self._markers[marker] = reached
        try:
            self._node.send(self._topic, marker, to=self._node.id)
        except errors.GossipError:
            # The node has not joined yet, or has stopped. Local clients still get the event.
            self._release(marker)
        try:
            yield reached
        finally:
            self._markers.pop(marker, None)

    def _release(self, marker: bytes) -> None:
        if reached := self._markers.pop(marker, None):
            reached.set_result(None)
