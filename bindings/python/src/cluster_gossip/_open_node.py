"""What all methods of a node use: the library and the node's id."""

from __future__ import annotations

import ctypes

from ._native import Unique


class OpenNode(Unique):
    """Base class of :class:`Node`."""

    _library: ctypes.CDLL
    # 0 until the node is open.
    _id = 0
    _handle: ctypes.c_uint64
    # Replaced instead of changed, because a signal handler reads it.
    _registrations: frozenset[object] = frozenset()
