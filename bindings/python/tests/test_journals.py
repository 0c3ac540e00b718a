"""Journals, merged values, structured values and protobuf messages."""

from __future__ import annotations

import asyncio
import re
from pathlib import Path
from typing import Any, ClassVar, List

import pytest

import cluster_gossip as cg
from cluster_gossip import Node, protobuf
from conftest import PATIENCE, until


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
            protobuf.unpack(node.get("order")[node.id], Order)


def test_set_accepts_messages_and_readers_can_skip_other_types(node: Node) -> None:
    node.set("order", Order(b"\x08\x07"))
    assert node.get("order")[node.id].value == protobuf.pack(Order(b"\x08\x07"))
    assert list(protobuf.get_state(node, "order", Order, skip_invalid=True)) == [node.id]
    node.set("order", "text")
    assert protobuf.get_state(node, "order", Order, skip_invalid=True) == {}
    with pytest.raises(TypeError, match="a protobuf message or cluster_gossip.Any, not type"):
        node.set("order", Order)


def test_typed_readers_look_inside_a_nested_any(node: Node) -> None:
    url = "type.googleapis.com/google.protobuf.Any"
    node.set("order", cg.Any(url, b"\x0a\x0cx/shop.Order\x12\x02\x08\x07"))
    assert protobuf.get_state(node, "order", Order)[node.id].content == b"\x08\x07"
    for other in (b"\x0a\x0cx/shop.Other", b"\x0a\x0cx/"):
        node.set("order", cg.Any(url, other))
        with pytest.raises(cg.WrongTypeError, match="google.protobuf.Any, not shop.Order"):
            protobuf.get_state(node, "order", Order, skip_invalid=False)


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
