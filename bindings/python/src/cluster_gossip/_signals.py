"""Keeps the application's signals away from the binding's threads.

The kernel may deliver a signal to any thread that does not block it. An application that blocks
SIGTERM in its own threads and calls ``sigwait`` would otherwise be killed through one of ours.
"""

from __future__ import annotations

import importlib
import signal

from . import _green

# The wrappers in `signal` convert each number to an enum, which takes longer than a delivery.
_raw = importlib.import_module("_signal")
#: Blocking these would bypass the application's crash handler.
_FAULTS = ("SIGABRT", "SIGBUS", "SIGFPE", "SIGILL", "SIGSEGV", "SIGSYS", "SIGTRAP")


def block() -> set[int]:
    """Blocks signals in the calling thread, and returns those that were not blocked before."""
    # Windows has no signal masks, and a greenlet shares the application's thread.
    if not hasattr(_raw, "pthread_sigmask") or _green.is_patched():
        return set()
    signals: set[int] = _raw.valid_signals() - {getattr(signal, name) for name in _FAULTS}
    return signals - set(_raw.pthread_sigmask(signal.SIG_BLOCK, signals))


class Unblocked:
    """Undoes :func:`block` while callbacks run, because child processes inherit the mask.

    A process that a callback started would otherwise ignore ``terminate()`` and Ctrl-C.
    """

    def __init__(self, signals: set[int]) -> None:
        self._signals = signals

    def __enter__(self) -> None:
        if self._signals:
            # A pending signal is waiting for the application's sigwait.
            pending = _raw.sigpending()
            signals = self._signals - pending if pending else self._signals
            _raw.pthread_sigmask(signal.SIG_UNBLOCK, signals)

    def __exit__(self, *_: object) -> None:
        if self._signals:
            _raw.pthread_sigmask(signal.SIG_BLOCK, self._signals)
