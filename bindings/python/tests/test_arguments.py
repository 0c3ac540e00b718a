"""Arguments of the wrong type or out of range, and objects that cannot be copied."""

from __future__ import annotations

import asyncio
import copy
import enum
import pickle
from datetime import timedelta
from typing import Any, Callable, List

import pytest

import cluster_gossip as cg
from cluster_gossip import Kind, Node
from conftest import PATIENCE, cluster_name

WAITS: List[Callable[[Node, Any], object]] = [
    lambda node, timeout: node.wait_for_members(9, timeout),
    lambda node, timeout: node.wait_synced(timeout),
    lambda node, timeout: node.changes().take(timeout),
    lambda node, timeout: asyncio.run(node.wait_for_members_async(9, timeout)),
    lambda node, timeout: node.leave(timeout),
]


@pytest.mark.parametrize("wait", WAITS)
def test_timeouts_follow_one_rule(node: Node, wait: Callable[[Node, Any], object]) -> None:
    for wrong in (float("nan"), float("inf"), float("-inf"), 10**400):
        with pytest.raises(ValueError, match="finite"):
            wait(node, wrong)
    for other in ("1", True, [1]):
        with pytest.raises(TypeError, match="number of seconds"):
            wait(node, other)
    for right in (0, -1, -1e300, timedelta(milliseconds=1), timedelta(days=-1)):
        try:
            wait(node, right)
        except cg.TimeoutError:
            pass


@pytest.mark.parametrize("method", ["set", "share"])
def test_ttl_out_of_range_is_shown(node: Node, method: str) -> None:
    node.wait_synced(PATIENCE)
    write = getattr(node, method)
    for ttl, words in (
        (1e16, "is too large, got 10000000000000000000"),
        (1e308, "is too large"),
        (10**400, "a finite number of seconds, not 10+"),
        (float("inf"), "a finite number of seconds, not inf"),
        (-1e-12, "is -1; use 0 for no expiry"),
    ):
        with pytest.raises(ValueError, match=f"ttl.* {words}"):
            write("key", 1, ttl=ttl)
    for longest in (9.99e14, 9.2e15, timedelta.max):
        write("key", 1, ttl=longest)
        assert node.get_shared("key") if method == "share" else node.get("key")


class Role(enum.IntEnum):
    WEB = 3


class Zone(str, enum.Enum):
    NORTH = "north"


def test_settings_from_enumerations_and_odd_tags() -> None:
    with Node(
        cluster=cluster_name(),
        bind="127.0.0.1:0",
        gossip_fanout=Role.WEB,
        tags={"role": Role.WEB, Zone.NORTH: Zone.NORTH},
    ) as node:
        assert node.setting("gossip_fanout") == "3"
        assert node.me.tags == {"role": "3", "north": "north"}
        with pytest.raises(ValueError, match="must not contain '='"):
            node.reconfigure(tags={"a=b": "c"})


def test_wrong_arguments_are_named(node: Node) -> None:
    anything: Any = node
    for call in (
        lambda: anything.get("member", 5),
        lambda: anything.get(5),
        lambda: anything.get(5, "key"),
        lambda: anything.entries(member=5),
        lambda: anything.changes(member=5),
        lambda: anything.changes(kinds=1.5),
        lambda: anything.ban(5),
        lambda: anything.unban(None),
        lambda: anything.setting(None),
        lambda: anything.set_statistic(5, 5),
        lambda: anything.wait_for_members(1.5),
        lambda: anything.wait_for_members("1"),
        lambda: anything.log_to("cluster_gossip"),
        lambda: Node.from_text(anything),
    ):
        with pytest.raises(TypeError):
            call()
    for call in (
        lambda: anything.wait_for_members((1 << 64) + 1),
        lambda: anything.wait_for_members(-1),
        lambda: anything.changes(kinds=1 << 32),
        lambda: anything.changes(kinds=-1),
    ):
        with pytest.raises(ValueError):
            call()


def test_node_that_failed_to_open_is_shown_and_closed() -> None:
    node = Node.__new__(Node)
    assert repr(node) == "<cluster_gossip.Node closed>"
    with pytest.raises(cg.UnknownSettingError):
        node.__init__(no_such_setting=1)  # type: ignore[misc]
    assert repr(node) == "<cluster_gossip.Node closed>"
    assert node.closed
    node.close()


def test_objects_with_native_resources_are_not_copied(node: Node) -> None:
    feed, subscription = node.changes(), node.on_change(print, kinds=Kind.LOG)
    for each in (node, feed, subscription):
        for make in (copy.copy, copy.deepcopy, pickle.dumps):
            with pytest.raises(TypeError, match="cannot be copied"):
                make(each)
    node.set("key", 1)
    assert next(feed).value == 1
