"""Waits under gevent and eventlet, whose "threads" are greenlets that share one real thread.

A native call that waits would stop all of them. So it only looks, and the greenlet sleeps in
between. Readers of a queue are woken by ``_green_waker``, and all other waits poll.
"""

from __future__ import annotations

import sys
import threading
from collections.abc import Callable
from typing import Any

from . import _constants

#: Pause between two looks in milliseconds: short beside the time in which a change spreads.
_PAUSE_MS = 10
#: A host that has patched one of these modules runs greenlets.
_PATCHED = ("socket", "time", "threading", "thread")


def _package() -> Any:
    """Returns gevent or eventlet if it has patched the process, which may happen at any time."""
    modules = sys.modules
    for package, patcher, probe in (
        ("gevent", "gevent.monkey", "is_module_patched"),
        ("eventlet", "eventlet.patcher", "is_monkey_patched"),
    ):
        is_patched = getattr(modules.get(patcher), probe, None)
        if is_patched and any(map(is_patched, _PATCHED)) and not sys.is_finalizing():
            return modules[package]
    return None


def is_patched() -> bool:
    """True if new threads may be greenlets."""
    return _package() is not None


def current_runner() -> Any:
    """Returns the current greenlet in a patched process, and otherwise the current thread."""
    green = _package()
    return threading.current_thread() if green is None else green.getcurrent()


def is_in_loop() -> bool:
    """True in the greenlet of the event loop, which runs signal handlers and cannot sleep."""
    green = _package()
    # Asking for the loop would make one in a thread that has no other greenlet.
    if green is None or green.getcurrent().parent is None:
        return False
    loop = green.get_hub() if green.__name__ == "gevent" else green.hubs.get_hub().greenlet
    return green.getcurrent() is loop


def wait(
    call: Callable[[int], int], timeout_ms: int, sleep: Callable[[Any, int], bool] | None = None
) -> int:
    """Makes a native call with a timeout, and returns its status. It may time out early.

    ``sleep`` takes the package and the timeout. It replaces the pause, unless it returns False.
    """
    green = _package() if timeout_ms else None
    # Only the thread of the callbacks waits without a limit. It is a real one if it began before
    # the patch, and must not make a loop: gevent deadlocks if two threads make their first at once.
    if green is None or is_in_loop() or (timeout_ms < 0 and green.getcurrent().parent is None):
        return call(timeout_ms)
    # Others get their turn also if each look succeeds, as in a flood of changes.
    green.sleep(0)
    status = call(0)
    if status != _constants.ERR_TIMEOUT:
        return status
    if sleep is None or not sleep(green, timeout_ms):
        green.sleep((timeout_ms if 0 < timeout_ms < _PAUSE_MS else _PAUSE_MS) / 1000)
    return call(0)


def pass_exit_on() -> bool:
    """Raises the present exception in the main greenlet if it is to end the process.

    Python runs a signal handler in whichever greenlet is running, so also in that of callbacks.
    """
    green, error = _package(), sys.exc_info()[1]
    if green is None or not isinstance(error, (KeyboardInterrupt, SystemExit)):
        return False
    main = current = green.getcurrent()
    while main.parent is not None:
        main = main.parent
    if main is not current:
        green.spawn(main.throw, error)
    return main is not current
