"""Tracks where the work of each term runs: in a leader job, a schedule or a ``leading`` block.

A leaving node waits for that work. It must not wait for work that cannot return, because its thread
has ended or is the caller of ``leave``. The lease of that work runs out instead of being released.

This module takes no lock, because a signal handler may interrupt the holder and close the node.
"""

from __future__ import annotations

import threading
import weakref
from collections.abc import Callable

from . import _green


class Work:
    """The work that the current thread or task is starting."""

    def __init__(self, node: int, is_async: bool) -> None:
        self._runner, self._is_async = _green.current_runner(), is_async
        #: One element for each call of ``leave`` that the work is waiting for.
        self._pauses: set[object] = set()
        self.is_over = False
        # Runs no Python code when the work is collected, which would swallow a Ctrl-C.
        _running[weakref.ref(self, _running.pop)] = node

    def can_return(self) -> bool:
        if self._pauses:
            return False
        if isinstance(self._runner, threading.Thread):
            return self._runner.is_alive()
        return not self._runner.dead

    def waits_for_caller(self, is_blocking: bool) -> bool:
        """Whether this work is stuck until the current call returns.

        A task that awaits the call is not stuck, because the end of its term cancels it.
        """
        shares_thread = self._runner is _green.current_runner() or _green.is_in_loop()
        return shares_thread and (is_blocking or not self._is_async)

    def pause(self) -> Callable[[], None]:
        """Keeps leaving nodes from waiting for the work, until the result is called."""
        pause = object()
        self._pauses.add(pause)
        return lambda: self._pauses.discard(pause)


#: The node of each work. A weak set cannot be copied while other threads add to it.
_running: dict[weakref.ref[Work], int] = {}


def running(node: int) -> list[Work]:
    found = (reference() for reference, owner in _running.copy().items() if owner == node)
    return [work for work in found if work is not None and not work.is_over]


def is_all_stuck(node: int) -> bool:
    """Whether the node has running work, and none of it can return."""
    works = running(node)
    return bool(works) and not any(work.can_return() for work in works)
