"""Owners of keys: answers, options, changes and wrong arguments."""

from __future__ import annotations

import asyncio
import queue
import re
import socket
from typing import Any

import cluster_gossip as cg
import pytest
from cluster_gossip import Change, Kind, Node
from conftest import PATIENCE, Open, until

KEYS = [f"job-{number}" for number in range(40)]


@pytest.fixture
def webs(open_node: Open) -> list[Node]:
    first = open_node(id="web-0")
    nodes = [first, *(open_node(first, id=name) for name in ("web-1", "web-2"))]
    for node in nodes:
        node.wait_for_members(3, PATIENCE)
        node.wait_synced(PATIENCE)
    return nodes


def ids(members: list[cg.Member]) -> list[str]:
    return [member.id for member in members]


def test_owns_agrees_with_the_ranking(webs: list[Node]) -> None:
    for key in [*KEYS, "", "größe", b"\xff\0a", b"\xff\0b"]:
        ranking = ids(webs[0].owners(key, 9))
        assert sorted(ranking) == ["web-0", "web-1", "web-2"]
        assert {node.id for node in webs if node.owns(key, 2)} == set(ranking[:2])
    assert ids(webs[0].owners("größe", 3)) == ids(webs[0].owners("größe".encode(), 3))
    assert len({webs[0].owners(b"\0" + key.encode())[0].id for key in KEYS}) == 3


def test_draining_member_is_reported_in_each_form(pair: list[Node]) -> None:
    node, other = pair
    calls: queue.SimpleQueue[Change] = queue.SimpleQueue()
    node.on_owners_change(calls.put)

    async def main() -> None:
        with node.owners_changes() as changes:
            async with node.owners_changes_async() as feed:
                for weight in (0, 1):
                    assert (await asyncio.wait_for(feed.__anext__(), PATIENCE)).kind is Kind.OWNERS
                    assert changes.take(PATIENCE)[0].kind is Kind.OWNERS
                    assert calls.get(timeout=PATIENCE).kind is Kind.OWNERS
                    other.reconfigure(weight=weight)
                    until("it counts", lambda w=weight: len(node.owners("key", 2)) == 1 + w)

    asyncio.run(main())


def test_peers_assign_no_key_to_a_node_after_it_has_announced_weight_zero(webs: list[Node]) -> None:
    webs[1].reconfigure(weight=0)
    webs[1].wait_announced(PATIENCE)
    assert [sorted(ids(node.owners("key", 3))) for node in webs] == [["web-0", "web-2"]] * 3
    webs[1].reconfigure(weight=1)
    asyncio.run(webs[1].wait_announced_async(PATIENCE))
    assert [len(node.owners("key", 3)) for node in webs] == [3] * 3


def test_too_few_owners_give_no_answer(open_node: Open) -> None:
    node = open_node(owners_min=2)
    for call in (node.owners, node.owns):
        with pytest.raises(cg.NotReadyError, match=r"owners_min.*2|2.*owners_min") as raised:
            call("key")
        assert raised.value.can_retry


def test_node_that_is_not_synced_gives_no_answer(open_node: Open) -> None:
    # Keeps the port of the seed, and answers nothing.
    with socket.socket(type=socket.SOCK_DGRAM) as silent:
        silent.bind(("127.0.0.1", 0))
        node = open_node(seeds=[f"127.0.0.1:{silent.getsockname()[1]}"])
        assert node.shared_value("flag", True) is True
        view = node.view_shared()
        calls = (node.owners, node.owns, node.leader, node.get_shared, node.unshare, view.get)
        for call in (*calls, node.shared_entries, lambda key: node.share(key, 1)):
            with pytest.raises(cg.NotReadyError, match="synced"):
                call("key")


def test_wrong_arguments_are_named(node: Node) -> None:
    anything: Any = node
    for call in (anything.owners, anything.owns):
        for count in (-1, 0, 1 << 64):
            with pytest.raises(cg.InvalidArgumentError, match=f"count .* {count}"):
                call("key", count)
        for other in (1.0, "role=web", None, [2]):
            with pytest.raises(
                TypeError, match=f"count must be an int, .*{re.escape(repr(other))}"
            ):
                call("key", other)
        with pytest.raises(TypeError, match="the key must be str or bytes"):
            call(7)
        with pytest.raises(cg.InvalidArgumentError, match="tag"):
            call("key", tag="=")
    with pytest.raises(cg.InvalidArgumentError, match="tag"):
        node.owners_changes(tag="=")
    node.close()
    with pytest.raises(cg.ClosedError):
        node.owns("key")


@pytest.mark.parametrize("tag", [{"role": "web"}, ["role=web"], ("role", "web"), b"role=web", 7])
def test_tag_of_wrong_type_is_shown_with_the_right_form(node: Node, tag: Any) -> None:
    for call in (
        lambda: node.owners("key", tag=tag),
        lambda: node.owns("key", tag=tag),
        lambda: node.owners_changes(tag=tag),
        lambda: node.owners_changes_async(tag=tag),
        lambda: node.on_owners_change(print, tag=tag),
    ):
        with pytest.raises(
            TypeError, match=f"tag must be a str .*{re.escape(repr(tag))}.*name=value"
        ):
            call()
