"""Times of the callers: seconds as a number or a timedelta, for time-outs and times to live."""

from __future__ import annotations

import math
import sys
import threading
import time
from datetime import timedelta
from decimal import Decimal
from numbers import Real
from typing import Optional, Union

from . import _green

#: Maximum wait of a native call in milliseconds. Python handles signals, such as Ctrl-C, only
#: between two calls.
SLICE_MS = 100
#: The same for a thread that runs no signal handlers.
_LONG_SLICE_MS = 60_000

Seconds = Union[float, timedelta]


def seconds(what: str, value: Seconds) -> float:
    """Returns a time in seconds. Refuses everything that is no finite number."""
    if isinstance(value, timedelta):
        return value.total_seconds()
    if isinstance(value, bool) or not isinstance(value, (Real, Decimal)):
        raise TypeError(
            f"{what} must be a number of seconds or a timedelta, not {type(value).__name__}"
        )
    try:
        number = float(value)
    except OverflowError:
        number = math.inf
    if not math.isfinite(number):
        raise ValueError(f"{what} must be a finite number of seconds, not {value!r:.100}")
    return number


def wait_seconds(timeout: Optional[Seconds]) -> Optional[float]:
    """Returns a timeout in seconds, at least 0; None, which waits for ever, stays None."""
    return None if timeout is None else max(0.0, seconds("a timeout", timeout))


def deadline(timeout: Optional[Seconds]) -> Optional[float]:
    """Returns the time of ``time.monotonic()`` at which a timeout ends; None for none."""
    left = wait_seconds(timeout)
    return None if left is None else time.monotonic() + left


def wait_slice(end: Optional[float], longest: int = SLICE_MS) -> int:
    """Returns the timeout of the next native call in milliseconds; 0 after the deadline."""
    if end is None:
        return longest
    # Rounded up, because a timeout of 0 before the deadline would cause a busy loop.
    left = end - time.monotonic()
    return math.ceil(min(longest, left * 1000)) if left > 0 else 0


def longest_slice() -> int:
    """Returns how long this thread may sleep in a native wait that every relevant change ends."""
    runs_handlers = threading.current_thread() is threading.main_thread() or _green.is_patched()
    return SLICE_MS if runs_handlers else _LONG_SLICE_MS


def milliseconds(what: str, value: Optional[Seconds]) -> int:
    """Converts a duration for the library. Rounds away from zero, because 0 means none."""
    exact = 0 if value is None else seconds(what, value) * 1000
    # Drops float noise first: 16.1 s must be the same 16,100 ms as in other languages.
    whole = math.ceil(round(min(abs(exact), sys.float_info.max), 6) or abs(exact))
    return -whole if exact < 0 else whole
