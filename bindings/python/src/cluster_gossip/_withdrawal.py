"""Withdraws the endpoints of joined nodes before a web server learns of SIGTERM.

A server closes its socket as soon as its handler runs. Clients that still have the endpoint would
then be refused.
"""

from __future__ import annotations

import _thread
import contextlib
import functools
import os
import signal
import weakref
from types import FrameType
from typing import Callable

from . import _signals, _termination
from ._open_node import OpenNode
from ._threads import running_loop

Handler = Callable[[int, "FrameType | None"], object]

#: The nodes that no signal has withdrawn yet.
_nodes: weakref.WeakSet[OpenNode] = weakref.WeakSet()


class _Chained:
    """Takes the place of a handler, and calls it once the endpoints are withdrawn."""

    def __init__(self, handler: Handler) -> None:
        self._handler = handler

    def __call__(self, number: int, frame: FrameType | None) -> None:
        # Taking the nodes lets a second signal through at once.
        nodes = list(_nodes)
        _nodes.clear()
        for node in nodes:
            node._library.gossip_stop_jobs(node._handle, 0)
        if not any(node._registrations for node in nodes):
            self._handler(number, frame)
            return
        resume: Callable[[], object] = functools.partial(_send, number)
        if (loop := running_loop()) is not None:
            # Not a second signal, because the loop's own handlers have seen the first.
            resume = functools.partial(loop.call_soon_threadsafe, self._handler, number, None)
        # The server must keep serving meanwhile. Thread.start would wait, which gevent forbids.
        _thread.start_new_thread(_withdraw, (nodes, resume))


def _withdraw(nodes: list[OpenNode], resume: Callable[[], object]) -> None:
    _signals.block()
    for node in nodes:
        node._library.gossip_withdraw(node._handle)
    # Fails if the loop was closed meanwhile.
    with contextlib.suppress(RuntimeError):
        resume()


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
