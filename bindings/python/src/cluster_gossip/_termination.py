"""Leaves the cluster before a signal ends the process."""

from __future__ import annotations

import _thread
import atexit
import ctypes
import os
import signal
import sys
import threading
import time
from contextlib import suppress
from types import TracebackType

from . import _calls, _constants, _exit, _green, errors
from ._open_node import OpenNode

#: One stop often sends several signals: a closed terminal sends SIGHUP twice. A signal that comes
#: more seconds than this after the first ends the process at once.
_SAME_STOP = 1.0

#: When a signal arrived, by process ID. A forked child inherits its parent's entry.
_stopping: dict[int, float] = {}


def withdraw_on_signals(node: OpenNode) -> None:
    """Has the library withdraw the node before any handler gets a termination signal."""
    with suppress(ValueError):  # Only the main thread can set a handler.
        leave_on_signals()
    # The program may go on after a KeyboardInterrupt. Otherwise it closes the node in order anyway.
    is_handled = signal.getsignal(signal.SIGINT) is not signal.default_int_handler
    _calls.gossip_withdraw_on_signals(node._id, _constants.SIGNALS_INTERRUPT if is_handled else 0)


def leave_on_signals() -> None:
    """Makes all nodes of this process leave before SIGTERM, SIGINT or SIGHUP kills it.

    The program keeps running while the nodes leave, so that leader jobs and handlers can finish.
    The signal then kills the process as usual, without running ``finally`` blocks or exit handlers.

    A signal that is ignored or has a handler does not change. That includes Python's own handler
    for Ctrl-C: it raises KeyboardInterrupt, and the nodes leave as at any other exit.

    Call this on the main thread, before or after opening nodes. Forked children inherit it.
    Prefer :func:`join`, which calls this.
    """
    for name in ("SIGTERM", "SIGINT", "SIGHUP"):
        # Windows has no SIGHUP.
        number = getattr(signal, name, None)
        if number is not None and signal.getsignal(number) == signal.SIG_DFL:
            signal.signal(number, on_signal)


async def finish_leaving() -> None:
    """After a signal, waits until all nodes have left. Otherwise returns at once.

    A leader job ends as soon as its node starts to leave. If the job was the program's main
    coroutine, ``asyncio.run`` would then cancel the handlers that are finishing their backlog.
    """
    if os.getpid() not in _stopping:
        return
    for node in list(_exit.nodes):
        with suppress(errors.GossipError):
            await node.leave_async()


def on_signal(number: int, _frame: object) -> None:
    if os.getpid() in _stopping:
        if time.monotonic() - _stopping[os.getpid()] > _SAME_STOP:
            for node in list(_exit.nodes):
                # Announces the departure without waiting.
                node._library.gossip_leave(node._handle, 0)
            _die(number)
        return
    _stopping[os.getpid()] = time.monotonic()
    _hide_errors_of_stopped_nodes()
    # The program may reach its end first, because leaving ends its loops.
    atexit.register(_leave_and_die, number, os.getpid())
    # Not on this thread, which may be running the leader job or the event loop.
    try:
        if _green.is_patched():
            # Thread.start would wait, which the greenlet of the event loop cannot do.
            _thread.start_new_thread(_leave_and_die, (number, os.getpid()))
        else:
            arguments = (number, os.getpid())
            threading.Thread(target=_leave_and_die, args=arguments, daemon=False).start()
    except RuntimeError:
        # No thread can be started, for lack of memory or at exit.
        _leave_and_die(number, os.getpid())


def _hide_errors_of_stopped_nodes() -> None:
    """A loop that writes to a node ends with an error, which is no reason for a traceback."""
    report = sys.excepthook

    def hook(kind: type[BaseException], error: BaseException, trace: TracebackType | None) -> None:
        if not isinstance(error, (errors.LeftError, errors.ClosedError)):
            report(kind, error, trace)

    sys.excepthook = hook


def _leave_and_die(number: int, pid: int) -> None:
    if os.getpid() != pid:
        return
    try:
        nodes = list(_exit.nodes)
        for node in nodes:
            with suppress(errors.GossipError):
                node.leave()
        for node in nodes:
            # Unlike Node.close, this does not wait for a callback that never returns.
            node._library.gossip_close(node._id)
    finally:
        _die(number)


def _die(number: int) -> None:
    # signal.signal works only on the main thread.
    ctypes.pythonapi.PyOS_setsig(number, None)
    signal.raise_signal(number)
    # The first process of a container is immune to signals that it does not handle.
    os._exit(128 + number)
