"""Typed reads and callbacks, and the values that do not fit them."""

from __future__ import annotations

from queue import Queue
from typing import Any, ClassVar

from cluster_gossip import Kind, Merge, Node, protobuf
from conftest import PATIENCE


class Load:
    """Has what the typed readers use of a generated message."""

    class DESCRIPTOR:
        full_name: ClassVar[str] = "shop.Load"

    def __init__(self, content: bytes = b"") -> None:
        self.content = content

    def SerializeToString(self, *, deterministic: bool = False) -> bytes:
        return self.content

    def ParseFromString(self, serialized: bytes) -> int:
        if serialized == b"malformed":
            raise RuntimeError("cannot parse")
        self.content = serialized
        return len(serialized)


def record(calls: Queue[tuple[str, str, bytes]]) -> dict[str, Any]:
    return {
        step: lambda name, load, step=step: calls.put((step, name, load.content))
        for step in ("added", "changed", "removed")
    }


def warnings_of(node: Node) -> Queue[str]:
    texts: Queue[str] = Queue()
    node.on_change(lambda warning: texts.put(warning.text), kinds=Kind.WARNING)
    return texts


def test_zero_is_false_and_a_fraction_stays(node: Node) -> None:
    for off in (0, 0.0, "0"):
        node.share("switch", off)
        assert node.shared_value("switch", True) is False
    for fraction in (0.25, "0.25"):
        node.share("rate", fraction)
        assert node.shared_value("rate", 1) == 0.25
    node.share("rate", 2.0)
    assert repr(node.shared_value("rate", 1)) == "2"


def test_reader_keeps_its_last_good_value(node: Node) -> None:
    warnings = warnings_of(node)
    node.share("switch", False)
    assert node.shared_value("switch", True) is False
    node.share("switch", "flase")
    assert node.shared_value("switch", True) is False
    assert '"switch" is ignored' in warnings.get(timeout=PATIENCE)
    node.unshare("switch")
    assert node.shared_value("switch", True) is True


def test_shared_value_decodes_a_message(node: Node) -> None:
    for value in (Load(b"good"), Load(b"malformed"), "text"):
        node.share("load", value)
        assert node.shared_value("load", Load()).content == b"good"


def test_sum_keeps_a_fraction(node: Node) -> None:
    node.set("load", 0.2)
    assert node.merged("load", Merge.SUM) == 0.2


def test_member_with_another_type_is_omitted_with_a_warning(node: Node) -> None:
    warnings = warnings_of(node)
    node.set("load", "high")
    assert protobuf.get_state(node, "load", Load) == {}
    assert "it is a string, but the application expects shop.Load" in warnings.get(timeout=PATIENCE)


def test_state_callbacks_get_only_messages_of_their_type(node: Node) -> None:
    calls: Queue[tuple[str, str, bytes]] = Queue()
    node.set("load", "high")
    with protobuf.on_state(node, "load", Load, **record(calls)):
        for value, step, content in (
            (Load(b"1"), "added", b"1"),
            (Load(b"2"), "changed", b"2"),
            (Load(b"malformed"), "removed", b"2"),
            (Load(b"3"), "added", b"3"),
        ):
            node.set("load", value)
            assert calls.get(timeout=PATIENCE) == (step, node.id, content)


def test_shared_callbacks_keep_the_last_good_message(node: Node) -> None:
    calls: Queue[tuple[str, str, bytes]] = Queue()
    warnings = warnings_of(node)
    node.share("load", Load(b"1"))
    with protobuf.on_shared(node, "", Load, **record(calls)):
        assert calls.get(timeout=PATIENCE) == ("added", "load", b"1")
        node.share("load", "high")
        assert '"load" is ignored' in warnings.get(timeout=PATIENCE)
        node.unshare("load")
        assert calls.get(timeout=PATIENCE) == ("removed", "load", b"1")
