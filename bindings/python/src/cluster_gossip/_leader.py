"""A term of a leader: a block of code that runs while this node leads."""

from __future__ import annotations

import asyncio
import time
from ctypes import c_int64, c_uint64

from . import errors
from ._constants import WAIT_TERM_END
from ._native import Unique
from ._times import Seconds, deadline
from ._watch import Watch, goal


class LeaseLostError(Exception):
    """The term has ended inside ``async with node.leading(...)``."""


class Lead(Unique):
    """One term in which this node leads. Made by :meth:`Node.leading`; any thread may read it."""

    #: Grows from one leader to the next, so that a database can refuse a former leader's writes.
    term = 0
    _failure: Exception | None = None

    def __init__(self, watch: Watch, name: str, timeout: Seconds | None) -> None:
        self._watch, self._name, self._timeout = watch, name, timeout

    def _read(self) -> tuple[int, float]:
        # A call that fails leaves both at 0, as after resigning.
        term, left_ms = c_uint64(), c_int64()
        self._watch.library.gossip_leads(self._watch.id, term, left_ms)
        return term.value, left_ms.value / 1000

    @property
    def left(self) -> float:
        """Seconds for which this node surely leads; 0 after the term. Right also after a pause."""
        term, left = self._read()
        return left if term == self.term and self._failure is None else 0.0

    @property
    def is_held(self) -> bool:
        """True while the term runs. Check it before each step of the work."""
        return self.left > 0

    def wait_end(self, timeout: Seconds | None = None) -> bool:
        """Waits until the term has ended. Returns False if ``timeout`` has passed first."""
        try:
            goal(self._watch.node, WAIT_TERM_END, self.term).wait_once(timeout)
        except errors.TimeoutError:
            return not self.is_held
        except errors.GossipError as error:
            self._failure = error
        return True

    async def _cancel_at_end(self) -> None:
        try:
            await goal(self._watch.node, WAIT_TERM_END, self.term).wait_once_async(None)
        except Exception as error:  # noqa: BLE001 (work must not go on while nobody watches)
            self._failure = error
        self._task.cancel()

    def __enter__(self) -> Lead:  # noqa: PYI034 (Python 3.8 has no Self)
        try:
            end = deadline(self._timeout)
            # A loop, because the lease may end between the wait and the read.
            while not self.is_held:
                self._watch.wait(0, end and end - time.monotonic())
                self.term = self._read()[0]
        except BaseException:
            self._watch.close()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self._watch.close()

    async def __aenter__(self) -> Lead:  # noqa: PYI034 (Python 3.8 has no Self)
        try:
            end, task = deadline(self._timeout), asyncio.current_task()
            assert task is not None, "coroutines of asyncio run in tasks"
            while not self.is_held:
                await self._watch.wait_async(0, end and end - time.monotonic())
                self.term = self._read()[0]
        except BaseException:
            self._watch.close()
            raise
        self._task: asyncio.Task[object] = task
        # Before Python 3.11 a task does not count its cancellations.
        self._cancels: int = getattr(task, "cancelling", int)()
        self._guard = asyncio.create_task(self._cancel_at_end())
        return self

    async def __aexit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        # Awaits nothing, so that the guard's cancellation can only arrive inside the block.
        has_cancelled = not self._guard.cancel() and not self._guard.cancelled()
        is_lost = error is None and not self.is_held
        self._watch.close()
        # Another's cancellation must go on, also if it comes together with that of the guard.
        if has_cancelled and getattr(self._task, "uncancel", int)() <= self._cancels:
            is_lost = is_lost or isinstance(error, asyncio.CancelledError)
        if is_lost:
            why = self._failure or "its lease expired or another member is the leader"
            message = f"this node no longer leads {self._name!r} in term {self.term}: {why}"
            raise LeaseLostError(message) from self._failure or error
