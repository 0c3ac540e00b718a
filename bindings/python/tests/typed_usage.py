"""Application code that must pass a strict type checker. It is checked, but never run."""

from __future__ import annotations

from typing import assert_type

import cluster_gossip as cg
from cluster_gossip import Change, Merge, Node, NotReadyError
from cluster_gossip.errors import ClosedError


def read_values(node: Node, change: Change) -> None:
    try:
        print(change.value["x"], node.get("key")["member"].value + 1)
        print(node.merged("load", Merge.SUM) >= 20)
        print(change.as_type(dict)["x"], change.as_type(list)[0])
        assert_type(change.as_type(int), int)
        assert_type(node.shared_value("flag", False), bool)
    except (NotReadyError, ClosedError, cg.TimeoutError) as error:
        assert_type(error.can_retry, bool)
