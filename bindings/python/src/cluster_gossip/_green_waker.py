"""Lets greenlets sleep until a queue has events, instead of polling it.

All queues notify one shared queue, and one greenlet watches its descriptor. That descriptor is
never closed, because gevent and eventlet do not survive closing a descriptor that they watch.
"""

from __future__ import annotations

import functools
import importlib
import os
import threading
from contextlib import suppress
from ctypes import byref, c_uint64, c_void_p
from typing import Any

from . import _calls, _green, _loader, _marshal, _packed, errors

#: Seconds between checks for a fork, and for whether any greenlet still waits.
_IDLE = 1.0
#: Notifications per take. The descriptor stays readable while more are waiting.
_BATCH = 256


class _Waker:
    def __init__(self, green: Any) -> None:
        self._green = green
        self._library = _loader.load()
        select = "gevent.select" if green.__name__ == "gevent" else "eventlet.green.select"
        self._select = importlib.import_module(select).select
        self._queues = importlib.import_module(f"{green.__name__}.queue")
        self._pid = os.getpid()
        # For each sleeping greenlet, a queue that wakes it. The key is the native queue.
        self._sleepers: dict[int, list[Any]] = {}
        self._is_running = False
        self._shared = c_uint64()
        _calls.gossip_queue_new(0, self._shared)
        # The duplicate stays valid in a forked child, which inherits the watching greenlet.
        self._descriptor = os.dup(_calls.gossip_queue_fd(self._shared.value))

    def sleep(self, queue: int, seconds: float) -> None:
        wakeups = self._queues.Queue()
        sleepers = self._sleepers.setdefault(queue, [])
        sleepers.append(wakeups)
        try:
            _calls.gossip_queue_notify(queue, self._shared.value, queue)
            if not self._is_running:
                self._green.spawn(self._run)
                self._is_running = True
            with suppress(self._queues.Empty):
                wakeups.get(timeout=seconds)
        finally:
            sleepers.remove(wakeups)
            if not sleepers:
                del self._sleepers[queue]

    def _run(self) -> None:
        try:
            while self._sleepers and os.getpid() == self._pid:
                self._select([self._descriptor], [], [], _IDLE)
                for queue in self._ready_queues():
                    for wakeups in self._sleepers.get(queue, ()):
                        wakeups.put(None)
        except BaseException:
            if not _green.pass_exit_on():
                raise
        finally:
            self._is_running = False

    def _ready_queues(self) -> list[int]:
        events = c_void_p()
        try:
            if self._library.gossip_queue_take(self._shared, _BATCH, 0, byref(events)):
                return []
            packed = _marshal.copy_bytes(self._library.gossip_events_packed, events)
            return [event.tag for event in _packed.changes(packed)]
        finally:
            self._library.gossip_events_free(events)


@functools.cache
def _waker(green: Any, pid: int) -> _Waker | None:
    try:
        return _Waker(green)
    except errors.GossipError, OSError:
        return None


def sleep(queue: int, green: Any, timeout_ms: int) -> bool:
    """Sleeps until a queue is ready, and may return early. False if the caller must poll."""
    # Only Linux has the descriptor, and there the main thread's ID equals the process ID. Other
    # threads have their own event loops, which may end at any time.
    is_main_thread = threading.get_native_id() == os.getpid()
    waker = _waker(green, os.getpid()) if is_main_thread else None
    if waker is None:
        return False
    waker.sleep(queue, timeout_ms / 1000 if timeout_ms > 0 else _IDLE)
    return True
