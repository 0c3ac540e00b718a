"""Cluster Gossip: membership and small shared state for a cluster, without a server.

    import cluster_gossip

    with cluster_gossip.join("shop") as node:
        node.set("load", 0.7)
        for member, entry in node.get("load").items():
            print(member, entry.value)
        for change in node.changes(key="load"):
            print(change.member, change.value)

Each node sees the members of the cluster, publishes its own entries, reads those of all members,
and receives changes. The protocol runs in the native library ``libcluster_gossip``; :func:`load`
describes where the package looks for it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from . import _error_classes, errors
from ._constants import (
    ConsensusChange,
    Kind,
    MemberStatus,
    Merge,
    NodeState,
    ReplyStatus,
    ViewChange,
)
from ._discovery import Instance, Service
from ._dispatch import Subscription
from ._error_classes import *
from ._feeds import AsyncChanges, Changes
from ._join import join as join  # Not in __all__, where it would shadow os.path.join.
from ._leader import Lead, LeaseLostError
from ._leader_job import LeaderJob
from ._loader import LibraryError, load, version
from ._messages import Reply
from ._native import new_key
from ._node import Node
from ._options import LiveSettings, Settings
from ._records import Any, Ban, Change, Entry, Member, ReadValue, Roster, Topology, Value
from ._schedules import Run, ScheduledJob
from ._services import Registration
from ._settings import Setting, SettingValue, settings
from ._termination import leave_on_signals
from ._views import View
from ._watch import Consensus, Holders
from .errors import GossipError

__version__ = "0.5.0"

# Without the error classes: `import *` would hide the builtin TimeoutError.
__all__ = [
    "Any",
    "AsyncChanges",
    "Ban",
    "Change",
    "Changes",
    "Consensus",
    "ConsensusChange",
    "Entry",
    "GossipError",
    "Holders",
    "Instance",
    "Kind",
    "Lead",
    "LeaderJob",
    "LeaseLostError",
    "LibraryError",
    "LiveSettings",
    "Member",
    "MemberStatus",
    "Merge",
    "Node",
    "NodeState",
    "ReadValue",
    "Registration",
    "Reply",
    "ReplyStatus",
    "Roster",
    "Run",
    "ScheduledJob",
    "Service",
    "Setting",
    "SettingValue",
    "Settings",
    "Subscription",
    "Topology",
    "Value",
    "View",
    "ViewChange",
    "errors",
    "leave_on_signals",
    "load",
    "new_key",
    "settings",
    "version",
]
if TYPE_CHECKING:
    # Pyright would otherwise treat the error classes as private.
    __all__ += _error_classes.__all__


def __dir__() -> list[str]:
    return sorted(["join", *__all__, *_error_classes.__all__])
