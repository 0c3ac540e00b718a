"""Views: the mapping, its callbacks, and the option ``view`` of subscriptions."""

from __future__ import annotations

import asyncio
import queue
from collections.abc import Mapping
from typing import Any

import pytest
from cluster_gossip import Change, Kind, Node, ViewChange, errors
from conftest import PATIENCE, until


class Calls:
    """Callbacks of a view that note their calls."""

    def __init__(self) -> None:
        self.calls: queue.Queue[tuple[str, str, Any]] = queue.Queue()
        self.callbacks = {name: self.callback(name) for name in ("added", "changed", "removed")}

    def callback(self, name: str) -> Any:
        return lambda change: self.calls.put((name, change.member, change.value))

    def next(self) -> tuple[str, str, Any]:
        return self.calls.get(timeout=PATIENCE)


def test_mapping_is_complete_and_current_at_once(node: Node) -> None:
    node.set("address", "first")
    view = node.view("address")
    assert isinstance(view, Mapping)
    assert (list(view), len(view), view[node.id].value) == ([node.id], 1, "first")
    node.set("address", "second")
    assert [entry.value for entry in view.values()] == ["second"]
    node.delete("address")
    assert not view
    assert view.get(node.id) is None


def test_loop_works_on_one_moment(node: Node) -> None:
    node.set("port:a", 1)
    node.set("port:b", 2)
    view, found = node.view_prefix("port:"), []
    for name, entry in view.items():
        node.set("port:b", 3)
        node.set("port:c", 4)
        found.append((name, entry.value))
    assert found == [((node.id, "port:a"), 1), ((node.id, "port:b"), 2)]
    assert len(view.copy()) == 3


def test_mapping_has_only_what_it_lists(node: Node) -> None:
    node.set("port:a", 1)
    node.set("other", 2)
    until("the topology is published", lambda: node.get_own("cluster:topology"))
    ports, reserved = node.view_prefix("port:"), (node.id, "cluster:topology")
    assert ports[node.id, "port:a"].value == 1
    for name in [(node.id, "other"), (node.id, "port:" + "x" * 300), ("", "port:a"), "ab", None]:
        assert name not in ports
    for member in ["nobody", "", "a\0b", "x" * 300, 7, None]:
        assert member not in node.view("port:a")
    assert reserved not in node.view_prefix("")
    assert reserved in node.view_prefix("cluster:")


def test_each_callback_is_optional_and_ends_with_close(node: Node) -> None:
    closed, control = Calls(), Calls()
    view = node.view_prefix("port:", added=closed.callback("added"))
    node.set("port:a", 1)
    assert closed.next() == ("added", node.id, 1)
    node.delete("port:a")
    view.close()
    node.view("port:b", added=control.callback("added"))
    node.set("port:b", 2)
    assert control.next() == ("added", node.id, 2)
    assert closed.calls.empty()
    assert list(view) == [(node.id, "port:b")]


def test_wrong_arguments_fail_at_once(node: Node) -> None:
    async def coroutine(_: Change) -> None:
        pass

    with pytest.raises(errors.InvalidKeyError):
        node.view("")
    with pytest.raises(errors.InvalidKeyError):
        node.view("", added=print)
    with pytest.raises(TypeError, match="coroutine"):
        node.view("key", removed=coroutine)
    with pytest.raises(TypeError, match="not int"):
        node.view("key", changed=7)
    view = node.view("key")
    node.close()
    with pytest.raises(errors.ClosedError):
        view.get("member")


def test_iterators_take_the_option(node: Node) -> None:
    async def first() -> Change:
        async with node.changes_async(key="key", view=True) as changes:
            return await changes.__anext__()

    node.set("key", 1)
    assert asyncio.run(first()).view is ViewChange.ADDED
    with node.changes(key="key", view=True) as changes, node.changes(key="key") as plain:
        assert next(changes).view is ViewChange.ADDED
        done = next(changes)
        assert (done.kind, done.view) == (Kind.INITIAL_DONE, None)
        node.delete("key")
        gone = next(changes)
        assert (gone.kind, gone.view, gone.value) == (Kind.ENTRY_DELETED, ViewChange.REMOVED, 1)
        assert next(plain).view is None
