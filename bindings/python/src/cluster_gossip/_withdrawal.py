"""Withdraws the endpoints of joined nodes before a web server learns of SIGTERM.

A server closes its socket as soon as its handler runs. Clients that still have the endpoint would
then be refused.
"""

from __future__ import annotations

import _thread
import contextlib
import os
import signal
import weakref
from collections import deque
from collections.abc import Callable
from types import FrameType
from typing import TYPE_CHECKING

from . import _signals, _termination
from ._open_node import OpenNode
from ._threads import running_loop

if TYPE_CHECKING:
    from asyncio import AbstractEventLoop

Handler = Callable[[int, "FrameType | None"], object]

#: The nodes that no signal has withdrawn yet.
_nodes: weakref.WeakSet[OpenNode] = weakref.WeakSet()


class _HeldSignals:
    """The signals that arrive during a withdrawal.

    One stop often sends several: systemd signals all processes, and the server's master then does
    too. Their order matters, because uvicorn takes a SIGINT after a SIGTERM for a forced exit.
    """

    def __init__(self) -> None:
        self.is_withdrawing = False
        self.queue: deque[tuple[Handler, int]] = deque()

    def release(self) -> None:
        while self.queue:
            handler, number = self.queue.popleft()
            handler(number, None)

    def withdraw(self, nodes: list[OpenNode], loop: AbstractEventLoop | None) -> None:
        """Runs on its own thread, and then has the main thread release the signals."""
        _signals.block()
        for node in nodes:
            node._library.gossip_withdraw(node._handle)
        self.is_withdrawing = False
        # A later signal may have released them, and the loop may be closed.
        with contextlib.suppress(IndexError, RuntimeError):
            if loop is None:
                _send(self.queue.pop()[1])
            else:
                # Not another signal, because the loop's own handlers have seen them all.
                loop.call_soon_threadsafe(self.release)


_held = _HeldSignals()


class _Chained:
    """Takes the place of a handler, and calls it once the endpoints are withdrawn."""

    def __init__(self, handler: Handler) -> None:
        self._handler = handler

    def __call__(self, number: int, frame: FrameType | None) -> None:
        nodes = list(_nodes)
        _nodes.clear()
        for node in nodes:
            node._library.gossip_stop_jobs(node._handle, 0)
        if any(node._registrations for node in nodes):
            _held.is_withdrawing = True
            _held.queue.append((self._handler, number))
            # The server must keep serving meanwhile. Thread.start would wait, which gevent forbids.
            _thread.start_new_thread(_held.withdraw, (nodes, running_loop()))
        elif _held.is_withdrawing:
            _held.queue.append((self._handler, number))
        else:
            _held.release()
            self._handler(number, frame)


def _send(number: int) -> None:
    if os.name == "nt":
        signal.raise_signal(number)
    else:
        # Unlike raise_signal, this interrupts a system call of the main thread.
        os.kill(os.getpid(), number)


def withdraw_on_signals(node: OpenNode) -> None:
    """Does nothing outside the main thread, where Python cannot set a handler."""
    # Python's handler raises KeyboardInterrupt, which closes the node in order anyway.
    needs_no_delay = (signal.default_int_handler, _termination.on_signal)
    _nodes.add(node)
    with contextlib.suppress(ValueError):
        _termination.leave_on_signals()
        for number in (signal.SIGTERM, signal.SIGINT):
            handler = signal.getsignal(number)
            is_ours = isinstance(handler, _Chained) or handler in needs_no_delay
            if callable(handler) and not is_ours:
                signal.signal(number, _Chained(handler))
