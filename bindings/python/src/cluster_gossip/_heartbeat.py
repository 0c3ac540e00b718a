"""Decoder of the statistics in a member's heartbeat."""

from __future__ import annotations

import ctypes
from functools import partial
from typing import Dict, Optional

from . import errors
from ._native import take_table

KEY = "cluster:heartbeat"
TYPE_URL = "type.googleapis.com/cluster.MemberHeartbeat"


def read(library: ctypes.CDLL, heartbeat: bytes) -> Optional[Dict[str, int]]:
    """Reads statistics by name. Returns None if the bytes are not a heartbeat."""
    call = partial(library.gossip_statistics_read, heartbeat, len(heartbeat))
    try:
        return dict(take_table(library, call, 1))
    except errors.WrongTypeError:
        return None
