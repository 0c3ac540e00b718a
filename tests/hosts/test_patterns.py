"""The recipes of docs/patterns.md, run as they stand in clusters on the loopback interface."""

from __future__ import annotations

import contextlib
import re
import socket
import uuid
from collections.abc import Callable, Iterator
from typing import Any

import pytest
from driver import LIMIT_SECONDS, ROOT, until

# isort: split
# The driver has put the binding on the path.
from cluster_gossip import Node

TEXT = (ROOT / "docs" / "patterns.md").read_text(encoding="utf-8")
RECIPES = dict(re.findall(r"(?ms)^## ([^\n]+)\n.*?^```python\n(.*?)^```$", TEXT))
JOBS = {f"job {number}" for number in range(30)}
Open = Callable[..., Node]


@pytest.fixture
def open_node() -> Iterator[Open]:
    cluster = uuid.uuid4().hex
    with contextlib.ExitStack() as stack:

        def open_one(name: str, *seeds: str) -> Node:
            node = Node(cluster=cluster, id=name, bind="127.0.0.1:0", seeds=seeds, profile="local")
            return stack.enter_context(node)

        yield open_one


def cluster_of(open_node: Open, *names: str) -> list[Node]:
    first = open_node(names[0])
    nodes = [first, *(open_node(name, first.address) for name in names[1:])]
    for node in nodes:
        node.wait_for_members(len(names), LIMIT_SECONDS)
        node.wait_synced(LIMIT_SECONDS)
    return nodes


def run(title: str, node: Node) -> dict[str, Any]:
    """Returns the names of a recipe. `lines` has what it prints."""
    lines: list[str] = []
    names = {"node": node, "lines": lines, "print": lambda *words: lines.append(" ".join(words))}
    exec(RECIPES[title], names)  # noqa: S102 (the page is the code under test)
    return names


def test_each_recipe_is_tested() -> None:
    assert TEXT.count("```python") == len(RECIPES) == 4


def test_registry_follows_services(open_node: Open) -> None:
    client, server = cluster_of(open_node, "client", "server")
    names = run("Registry of services", client)
    assert names["addresses"] == ["http://10.0.0.5:8080"]
    server.set("service:orders", "first")
    until("it connects", lambda: "connect to first" in names["lines"])
    server.set("service:orders", "second")
    until("it sees the move", lambda: "server has moved to second" in names["lines"])
    server.kill()
    until("it disconnects", lambda: "disconnect from second" in names["lines"])
    assert list(names["orders"]) == ["client"]


def test_only_jobs_of_a_member_that_goes_get_another_owner(open_node: Open) -> None:
    nodes = cluster_of(open_node, "a", "b", "c")
    rules = [run("Division of work", node)["is_mine"] for node in nodes]
    before = [set(filter(is_mine, JOBS)) for is_mine in rules]
    assert all(before)
    assert sorted(job for jobs in before for job in jobs) == sorted(JOBS)
    nodes[2].close()
    until("c is gone", lambda: all(len(node.members()) == 2 for node in nodes[:2]))
    after = [set(filter(is_mine, JOBS)) for is_mine in rules[:2]]
    assert sorted(job for jobs in after for job in jobs) == sorted(JOBS)
    assert before[0] <= after[0]
    assert before[1] <= after[1]


def test_no_job_is_lost_with_a_member_that_comes_and_goes(open_node: Open) -> None:
    node = open_node("a")
    names = run("Division of work", node)
    until("it has settled", lambda: node.get_own("cluster:topology"))
    visitor = open_node("b", node.address)
    node.wait_for_members(2, LIMIT_SECONDS)
    names["jobs"].update(JOBS)
    names["work"]()
    assert names["jobs"], "the visitor owns some"
    visitor.close()
    until("all jobs are done", lambda: not names["jobs"])


def test_lowest_id_leads(open_node: Open) -> None:
    nodes = cluster_of(open_node, "b", "a")
    rules = [run("Leader", node)["is_leader"] for node in nodes]
    assert [is_leader() for is_leader in rules] == [False, True]
    nodes[1].leave()
    assert not rules[1]()
    until("the next one leads", rules[0])


def test_roll_out_is_done_when_all_use_the_version(open_node: Open) -> None:
    node, other = cluster_of(open_node, "a", "b")
    assert not run("Roll-out of a configuration", node)["is_done"]
    other.set_and_wait("config:used", "6.9", timeout=LIMIT_SECONDS)
    assert not run("Roll-out of a configuration", node)["is_done"]
    other.set_and_wait("config:used", "7.0", timeout=LIMIT_SECONDS)
    assert run("Roll-out of a configuration", node)["is_done"]


def test_node_with_late_seed_gives_no_answer_until_it_is_synced(open_node: Open) -> None:
    # Keeps the port of the seed, and answers nothing.
    with socket.socket(type=socket.SOCK_DGRAM) as silent:
        silent.bind(("127.0.0.1", 0))
        node = open_node("a", f"127.0.0.1:{silent.getsockname()[1]}")
        division, is_leader = run("Division of work", node), run("Leader", node)["is_leader"]
        division["jobs"].update(JOBS)
        division["work"]()
        assert not division["lines"]
        assert not is_leader()
        assert not run("Roll-out of a configuration", node)["is_done"]
        node.reconfigure(seeds=[open_node("b").address])
        until("it leads", is_leader)
        until("its jobs are done", lambda: not any(map(division["is_mine"], [*division["jobs"]])))
        assert division["lines"]
        assert division["jobs"], "the others are left to the seed"
