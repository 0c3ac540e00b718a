"""Waits for a condition, so that no test depends on the speed of the machine."""

from __future__ import annotations

import time
from collections.abc import Callable

# Ends a wait that hangs. No test measures it, so a slow machine passes.
LIMIT_SECONDS = 60


def until[T](what: str, probe: Callable[[], T], seconds: float = LIMIT_SECONDS) -> T:
    """Calls `probe` until it returns a true value, and returns that value."""
    return _poll(what, probe, bool, seconds)


def until_equal(what: str, probe: Callable[[], object], wanted: object) -> None:
    """Calls `probe` until it returns `wanted`. A failure shows both values."""
    _poll(f"{what} is {wanted!r}", probe, lambda found: found == wanted, LIMIT_SECONDS)


def _poll[T](what: str, probe: Callable[[], T], accepts: Callable[[T], bool], seconds: float) -> T:
    deadline = time.monotonic() + seconds
    while not accepts(result := probe()):
        if time.monotonic() > deadline:
            raise AssertionError(f"timed out after {seconds:.0f} s: {what} (last: {result!r})")
        time.sleep(0.02)
    return result
