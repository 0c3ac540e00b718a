"""Tells the cluster which exception ends the program, so that it does not look like a stop."""

from __future__ import annotations

import contextlib
import sys
import traceback

from . import _calls, errors


def report(node: int, error: BaseException | None) -> None:
    """Reports a failure. Ctrl-C, a cancellation and ``sys.exit(0)`` are deliberate stops."""
    if isinstance(error, Exception) or (isinstance(error, SystemExit) and error.code):
        text = "".join(traceback.format_exception_only(error)).strip()
        with contextlib.suppress(errors.GossipError):
            _calls.gossip_exit_error(node, text.encode(errors="replace"))


def report_uncaught(node: int) -> None:
    """Reports the exception that has ended the main thread. Call it at exit."""
    # An interactive interpreter survives its exceptions.
    if not hasattr(sys, "ps1"):
        report(node, getattr(sys, "last_exc", None))
