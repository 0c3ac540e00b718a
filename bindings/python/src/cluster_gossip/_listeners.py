"""Iterators over messages. They report each message that they hand out.

The library can then refuse the requests that are still in their buffer, and a leaving node knows
when a loop has finished. Other iterators do not pay for this.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Awaitable, Iterator
from contextlib import suppress
from typing import TYPE_CHECKING

from ._constants import Kind
from ._feeds import AsyncChanges, Changes
from ._loops import Reader
from ._native import Subscribe
from ._records import Change
from ._times import SLICE_MS, Seconds, deadline, wait_slice

if TYPE_CHECKING:
    from ._open_node import OpenNode

_MESSAGE = Kind.MESSAGE


class _LoopIterator:
    """Stands for a listener in one ``for`` statement, and lives as long as that loop runs."""

    def __init__(self, listener: Listener) -> None:
        self._listener = listener

    def __iter__(self) -> Iterator[Change]:
        return self

    def __next__(self) -> Change:
        return self._listener.__next__()

    def __getattr__(self, name: str) -> object:
        return getattr(self._listener, name)


class _AsyncLoopIterator:
    """The same for ``async for``."""

    def __init__(self, listener: AsyncListener) -> None:
        self._listener = listener

    def __aiter__(self) -> AsyncIterator[Change]:
        return self

    def __anext__(self) -> Awaitable[Change]:
        return self._listener.__anext__()

    def __getattr__(self, name: str) -> object:
        return getattr(self._listener, name)


class Listener(Changes):
    """The result of :meth:`Node.listen`."""

    def __init__(self, node: OpenNode, subscribe: Subscribe) -> None:
        super().__init__(node, subscribe)
        self._reader = Reader(self._queue)

    def __iter__(self) -> Iterator[Change]:
        iterator = _LoopIterator(self)
        self._reader.enter_loop(self._node._id, iterator, is_async=False)
        return iterator

    def __next__(self) -> Change:
        try:
            while True:
                while not self._buffer and not self._ended:
                    self._fill(SLICE_MS)
                if not self._buffer or (change := self._buffer[0]).kind is not _MESSAGE:
                    return super().__next__()
                if not change.seq:
                    self._queue.begin_message()
                elif not self._queue.begin_request(change.seq):
                    self._discard(change)
                    continue
                # The call above may have let another thread or a signal handler close the listener.
                if self._buffer:
                    del self._buffer[0]
                return change
        except BaseException:
            self._reader.exit_loop()
            raise

    def _wait(self, timeout: Seconds | None) -> int:
        """Begins all messages of the buffer, because the caller hands them out together."""
        end = deadline(timeout)
        while True:
            slice_ms = wait_slice(end)
            count = super()._wait(slice_ms / 1000)
            for change in list(self._buffer)[:count]:
                if not change.seq:
                    self._queue.begin_message()
                elif not self._queue.begin_request(change.seq):
                    self._discard(change)
                    count -= 1
            if count or self._ended or not slice_ms:
                return count

    def _discard(self, request: Change) -> None:
        with suppress(ValueError):
            self._buffer.remove(request)


class AsyncListener(AsyncChanges):
    """The result of :meth:`Node.listen_async`."""

    def __init__(self, node: OpenNode, subscribe: Subscribe) -> None:
        super().__init__(node, subscribe)
        self._reader = Reader(self._queue)

    def __aiter__(self) -> AsyncIterator[Change]:
        iterator = _AsyncLoopIterator(self)
        self._reader.enter_loop(self._node._id, iterator, is_async=True)
        return iterator

    async def __anext__(self) -> Change:
        try:
            while True:
                while not self._buffer and not self._ended:
                    await self._advance()
                if not self._buffer or (change := self._buffer[0]).kind is not _MESSAGE:
                    return await super().__anext__()
                if not change.seq:
                    self._queue.begin_message()
                elif not self._queue.begin_request(change.seq):
                    del self._buffer[0]
                    continue
                del self._buffer[0]
                return change
        except BaseException:
            self._reader.exit_loop()
            raise

    async def _advance(self) -> None:
        # While the event loop watches the descriptor, no take tells the library of the batch's end.
        if self._readers:
            self._queue.library.gossip_queue_finish(self._queue.id)
        await super()._advance()
