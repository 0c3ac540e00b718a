"""Makes nodes leave when a child of multiprocessing ends, which skips the exit handlers."""

from __future__ import annotations

import contextlib
import multiprocessing
import multiprocessing.util
import sys
import threading
import weakref
from typing import Any

from .errors import GossipError

#: The nodes that this process or its parent has opened.
nodes: weakref.WeakSet[Any] = weakref.WeakSet()


def _end_child() -> None:
    # A spawned child has a normal exit, whose handlers may still use a node.
    is_spawned = multiprocessing.get_start_method(allow_none=True) == "spawn"
    if is_spawned or all(node.closed for node in list(nodes)):
        return
    # Waits for the threads that may still use a node, as multiprocessing would do next.
    getattr(threading, "_shutdown", tuple)()
    for node in list(nodes):
        with contextlib.suppress(GossipError):
            node.leave()


def _begin_child(_: object) -> None:
    # The lowest priority runs last.
    multiprocessing.util.Finalize(None, _end_child, exitpriority=-sys.maxsize)


# Each child starts without the finalizers of multiprocessing, and may import this module later.
multiprocessing.util.register_after_fork(nodes, _begin_child)
if multiprocessing.parent_process() is not None:
    _begin_child(None)
