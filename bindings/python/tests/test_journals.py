"""Journals, merged values, structured values and protobuf messages."""

from __future__ import annotations

import asyncio
import re
from pathlib import Path
from typing import Any, ClassVar, List, Tuple

import pytest

import cluster_gossip as cg
from cluster_gossip import Kind, Merge, Node, protobuf
from conftest import PATIENCE, Open, until


def appended(feed: cg.Changes, count: int) -> List[Tuple[str, Any, bool]]:
    """Takes events until `count` appended entries have come."""
    found: List[Tuple[str, Any, bool]] = []
    for change in feed:
        if change.entry is not None:
            found.append((change.member, change.value, change.entry.gap))
        if len(found) == count:
            return found
    raise AssertionError(f"the feed has ended after {found}")


def test_journal_keeps_newest_entries(node: Node) -> None:
    positions = [node.append("log", value, keep=2) for value in (b"a", "b", 3)]
    assert positions == sorted(positions)
    entries = node.read_journal(node.id, "log")
    assert [(e.value, e.gap, e.seq) for e in entries] == [
        ("b", True, positions[1]),
        (3, False, positions[2]),
    ]
    assert [e.value for e in node.read_journal(node.id, "log", after=positions[1])] == [3]
    assert node.get("log") == {}
    node.delete_journal("log")
    assert node.read_journal(node.id, "log") == []
    with pytest.raises(cg.NotFoundError):
        node.delete_journal("log")
    with pytest.raises(ValueError, match="must not be negative, got -1"):
        node.append("log", 1, keep=-1)


def test_follower_continues_at_another_node(pair: List[Node]) -> None:
    first, second = pair
    for number in range(5):
        first.append("log", number)
    feed = second.follow("log")
    assert appended(feed, 3) == [(first.id, number, False) for number in range(3)]
    position = second.read_journal(first.id, "log")[2].seq
    feed.close()
    first.append("log", {"last": True})
    with first.follow("log", {first.id: position}) as rest:
        assert appended(rest, 3) == [
            (first.id, 3, False),
            (first.id, 4, False),
            (first.id, {"last": True}, False),
        ]


def test_follow_async(node: Node) -> None:
    node.append("log", "one")

    async def first() -> Any:
        async with node.follow_async("log") as feed:
            return (await asyncio.wait_for(feed.__anext__(), PATIENCE)).value

    assert asyncio.run(first()) == "one"


def test_wrong_position_is_refused(node: Node) -> None:
    with pytest.raises(cg.InvalidArgumentError, match="position"):
        node.follow("log", {"a\nb": 1})


@pytest.mark.parametrize("value", [{}, [], {"a": [1, 2.5, None, True, "é<\n"]}, [[[]]]])
def test_structured_value_is_read_back(node: Node, value: Any) -> None:
    node.set("key", value)
    entry = node.get_own("key")
    assert entry is not None and entry.value == value
    assert entry.type_url == "application/json"


def test_value_that_is_no_json_is_refused(node: Node) -> None:
    with pytest.raises(ValueError, match="JSON"):
        node.set("key", {"a": float("nan")})
    deep: List[Any] = []
    for _ in range(101):
        deep = [deep]
    with pytest.raises(cg.InvalidArgumentError, match="levels"):
        node.set("key", deep)


def test_merged_values_follow_members(open_node: Open) -> None:
    first = open_node()
    second = open_node(first)
    first.wait_for_members(2, PATIENCE)
    first.set("free", 3)
    results = first.merged_changes("free", Merge.SUM)
    assert next(results).value == 3
    second.set("free", 4)
    # INITIAL_DONE comes after the first result.
    assert next(change.value for change in results if change.kind is Kind.MERGED) == 7
    assert first.merged("free", Merge.MAX) == 4
    assert until("both see it", lambda: second.merged("free", Merge.COUNT) == 2)
    first.set("zones", ["a", "b"])
    second.set("zones", ["b", "c"])
    until("union", lambda: first.merged("zones", Merge.UNION) == ["a", "b", "c"])
    second.close()
    assert next(results).value == 3
    first.delete("free")
    assert next(results).value is None
    assert first.merged("free", Merge.SUM) is None


class Order:
    """Has what :mod:`cluster_gossip.protobuf` uses of a generated message."""

    class DESCRIPTOR:  # noqa: N801
        full_name: ClassVar[str] = "shop.Order"

    def __init__(self, content: bytes = b"") -> None:
        self.content = content

    def SerializeToString(self, *, deterministic: bool = False) -> bytes:  # noqa: N802
        return self.content

    def ParseFromString(self, serialized: bytes) -> int:  # noqa: N802
        self.content = serialized
        return len(serialized)


def test_messages_are_read_as_their_type(node: Node) -> None:
    protobuf.set(node, "order", Order(b"\x08\x07"))
    state = protobuf.get_state(node, "order", Order)
    assert {member: order.content for member, order in state.items()} == {node.id: b"\x08\x07"}
    for value, is_type in (("text", "google.protobuf.StringValue"), (b"", "plain bytes")):
        node.set("order", value)
        with pytest.raises(cg.WrongTypeError, match=f"{is_type}, not shop.Order"):
            protobuf.get_state(node, "order", Order)


def test_fold_reports_each_new_result(pair):
    first, second = pair
    first.set("name", "a")
    results = []
    first.on_fold("name", len, results.append)
    until("the first result", lambda: results == [1])
    first.set("name", "b")
    second.set("name", "c")
    until("both count", lambda: results == [1, 2])
    second.close()
    until("the departed member falls out", lambda: results == [1, 2, 1])


def test_fold_waits_until_the_node_is_synced(open_node: Open) -> None:
    old, late = open_node(), open_node(open_node(cluster="another"))
    old.set("name", "a")
    late.set("name", "b")
    calls: List[int] = []
    late.on_fold("name", len, calls.append)
    # Callbacks run in order, so the fold has had its turn when this one is called.
    late.on_change(lambda _: calls.append(0), kinds=Kind.ENTRIES, key="none", initial=True)
    assert until("the second callback", lambda: calls) == [0]
    late.reconfigure(seeds=[old.address])
    until("the first result", lambda: calls == [0, 2])


def test_any_with_the_type_of_json_must_be_json(node: Node) -> None:
    for write in (node.set, node.append):
        with pytest.raises(cg.InvalidArgumentError, match="JSON text is invalid at byte 1"):
            write("key", cg.Any("application/json", b"{"))


def test_examples_of_the_page_on_merged_values_print_results(node: Node) -> None:
    page = Path(__file__).parents[3] / "docs" / "state.md"
    block = r"^```python name=(?:merged|fold)\n(.*?)^```"
    merges, fold = re.findall(block, page.read_text("utf-8"), re.M | re.S)
    printed: List[object] = []

    def note(*words: object) -> None:
        printed.append(words[-1])
        if printed == [7, 7]:
            node.set("free", 8)
        elif len(printed) == 3:
            raise InterruptedError  # the example has no end

    with pytest.raises(InterruptedError):
        exec(merges, {"node": node, "print": note})
    assert printed == [7, 7, 8]
    exec(fold, {"node": node, "print": note})
    until("the fold", lambda: printed == [7, 7, 8, "Ada"])
