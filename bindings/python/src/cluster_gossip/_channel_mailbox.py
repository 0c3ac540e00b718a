"""The unread messages of one Django Channels channel. The router's lock guards all access."""

from __future__ import annotations

import asyncio
import time
from collections import deque
from collections.abc import Iterable
from contextlib import suppress

from ._channel_reader import Unsubscribe


class Mailbox:
    """A bounded queue with a TTL. Unlike asyncio.Queue, it is not tied to one event loop."""

    def __init__(self, capacity: int, expiry: float, gap: bytes | None) -> None:
        self._capacity, self._expiry = capacity, expiry
        # The message that takes the place of lost messages, if the application wants one.
        self._gap = gap
        self._has_expired = False
        self._messages: deque[tuple[float, bytes]] = deque()
        self.waiters: set[asyncio.Future[None]] = set()
        self.groups: set[str] = set()
        #: Set while this process receives on a named channel.
        self.unsubscribe: Unsubscribe | None = None
        #: When the channel was last read or added to a group.
        self.last_used = time.monotonic()
        #: Whether the last receive was cancelled, which is how Channels ends a consumer.
        self.was_cancelled = False

    def touch(self, was_cancelled: bool = False) -> None:
        self.last_used, self.was_cancelled = time.monotonic(), was_cancelled

    def unread(self) -> int:
        """Drops the expired messages, and counts the rest."""
        while self._messages and self._messages[0][0] <= time.monotonic():
            self._messages.popleft()
            self._has_expired = True
        return len(self._messages)

    def put(self, body: bytes) -> bool:
        """Returns False if the mailbox is full."""
        if self.unread() >= self._capacity:
            return False
        self._messages.append((time.monotonic() + self._expiry, body))
        return True

    def put_gap(self) -> None:
        """Reports a loss, even if the mailbox is full. Consecutive reports are merged."""
        if self._gap is not None and not (self._messages and self._messages[-1][1] is self._gap):
            self._messages.append((time.monotonic() + self._expiry, self._gap))

    def take(self) -> bytes | None:
        unread = self.unread()
        if self._has_expired and self._gap is not None:
            self._has_expired = False
            return self._gap
        return self._messages.popleft()[1] if unread else None


def wake(mailboxes: Iterable[Mailbox]) -> None:
    """Wakes all waiting receivers, with at most one system call per event loop."""
    by_loop: dict[asyncio.AbstractEventLoop, list[asyncio.Future[None]]] = {}
    for mailbox in mailboxes:
        while mailbox.waiters:
            waiter = mailbox.waiters.pop()
            by_loop.setdefault(waiter.get_loop(), []).append(waiter)
            mailbox.touch()
    for loop, waiters in by_loop.items():
        if loop is asyncio._get_running_loop():
            _resolve(waiters)
            continue
        with suppress(RuntimeError):  # the loop is closed
            loop.call_soon_threadsafe(_resolve, waiters)


def _resolve(waiters: list[asyncio.Future[None]]) -> None:
    for waiter in waiters:
        if not waiter.done():
            waiter.set_result(None)
