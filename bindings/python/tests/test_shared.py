"""Shared values: writing, reading, changes and views."""

from __future__ import annotations

import asyncio
import queue
from http import HTTPStatus
from typing import Any

import cluster_gossip as cg
import pytest
from cluster_gossip import Kind, Node
from conftest import PATIENCE, Open, until


def values(node: Node, prefix: str = "") -> dict[str, object]:
    return {entry.key: entry.value for entry in node.shared_entries(prefix)}


def test_shared_keys_and_entries_do_not_meet(node: Node) -> None:
    node.set("key", "own")
    assert node.get_shared("key") is None
    node.share(b"key", "shared")
    assert values(node) == {"key": "shared"}
    node.unshare("key")
    assert [entry.value for entry in node.entries()] == ["own"]
    with pytest.raises(KeyError, match="key"):
        node.unshare("key")


def test_options_are_those_of_set(node: Node) -> None:
    node.share("key", 1)
    stamp = node.shared_entries()[0].seq
    node.share("key", 1, if_changed=True)
    assert node.shared_entries()[0].seq == stamp
    node.share("key", 1)
    assert node.shared_entries()[0].seq > stamp
    node.share("key", 2, ttl=0.05)
    until("it has expired", lambda: node.get_shared("key") is None)


def test_view_is_a_mapping_by_key(node: Node) -> None:
    node.share("flag:a", 1)
    node.share("outside", 0)
    view = node.view_shared("flag:")
    assert (list(view), view["flag:a"].value) == (["flag:a"], 1)
    absent: list[Any] = ["outside", "flag:b", "flag:" + "x" * 300, 7]
    assert not any(key in view for key in absent)
    node.unshare("flag:a")
    assert not view


def test_iterators_give_only_shared_values(node: Node) -> None:
    async def main() -> None:
        with node.changes(shared=True) as changes:
            async with node.changes_async(key="key", shared=True) as feed:
                node.set("key", "own")
                node.share("key", "shared")
                found = [
                    *changes.take(PATIENCE),
                    await asyncio.wait_for(feed.__anext__(), PATIENCE),
                ]
        assert [(one.kind, one.value) for one in found] == [(Kind.ENTRY_CHANGED, "shared")] * 2

    asyncio.run(main())


def test_wrong_arguments_change_nothing(open_node: Open) -> None:
    node: Any = open_node(max_shared_size="1KiB")
    with pytest.raises(cg.LimitError, match="max_shared_size"):
        node.share("key", bytes(2000))
    for call in (node.unshare, lambda key: node.share(key, 1)):
        with pytest.raises(cg.InvalidKeyError, match="246"):
            call("x" * 247)
    with pytest.raises(TypeError, match="NoneType"):
        node.share("key", None)
    with pytest.raises(ValueError, match="ttl.*-1000"):
        node.share("key", 1, ttl=-1)
    with pytest.raises(cg.InvalidArgumentError, match="member"):
        node.changes(shared=True, member="other")
    assert not node.shared_entries()


def test_callback_of_a_joining_node_can_read_its_value(node: Node, open_node: Open) -> None:
    node.wait_synced(PATIENCE)
    node.share("flags/a", True)
    reads: queue.Queue[bool] = queue.Queue()
    for _ in range(20):
        # The view races with the sync, and nearly always wins.
        late = open_node(node)
        with late.view_shared(
            "flags/", added=lambda row, late=late: reads.put(late.shared_value(row.key, False))
        ):
            assert reads.get(timeout=PATIENCE)
        late.close()


def test_shared_value_reads_an_enum(node: Node) -> None:
    node.share("status", HTTPStatus.GONE)
    assert node.shared_value("status", HTTPStatus.OK) is HTTPStatus.GONE
    for unknown in (7, "text"):
        node.share("status", unknown)
        assert node.shared_value("status", HTTPStatus.OK) is HTTPStatus.GONE


def test_shared_value_has_the_type_of_its_default(node: Node) -> None:
    node.share("rate", 20)
    node.share("off", False)
    node.share("limits", {"x": 1})
    assert [repr(node.shared_value("rate", each)) for each in (1, 1.5, True, "text", None)] == [
        "20",
        "20.0",
        "True",
        "'text'",
        "20",
    ]
    assert node.shared_value("off", True) is False
    assert node.shared_value("limits", {}) == {"x": 1}
    assert node.shared_value("missing", 3) == 3
    with pytest.raises(cg.InvalidKeyError):
        node.shared_value("", 3)


def test_metrics_count_the_permanent_shared_values(node: Node) -> None:
    for key in "abcd":
        node.share(key, 1)
    node.share("a", 2)
    node.share("b", 2, ttl=600)
    node.unshare("c")
    assert node.metrics()["shared_values_permanent"] == 2
