"""The recipes of docs/patterns.md, run as they stand in clusters on the loopback interface."""

from __future__ import annotations

import contextlib
import re
import socket
import uuid
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from driver import LIMIT_SECONDS, ROOT, until

# isort: split
# The driver has put the binding on the path.
from cluster_gossip import GossipError, Node, NotReadyError

TEXT = (ROOT / "docs" / "patterns.md").read_text(encoding="utf-8")
RECIPES = dict(re.findall(r"(?ms)^## ([^\n]+)\n(?:(?!^## ).)*?^```python\n(.*?)^```$", TEXT))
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
    assert TEXT.count("```python") == len(RECIPES) == 5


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


def done_by(node: Node) -> set[str]:
    """The jobs that the recipe does at this node, if all are open."""
    names = run("Division of work", node)
    until("its first jobs are done", lambda: not any(map(node.owns, [*names["jobs"]])))
    names["jobs"].update(JOBS)
    names["work"]()
    return JOBS - names["jobs"]


def test_only_jobs_of_a_member_that_goes_get_another_owner(open_node: Open) -> None:
    nodes = cluster_of(open_node, "a", "b", "c")
    before = [done_by(node) for node in nodes]
    assert all(before)
    assert sorted(job for jobs in before for job in jobs) == sorted(JOBS)
    nodes[2].close()
    until("c is gone", lambda: all(len(node.members()) == 2 for node in nodes[:2]))
    after = [done_by(node) for node in nodes[:2]]
    assert sorted(job for jobs in after for job in jobs) == sorted(JOBS)
    assert before[0] <= after[0]
    assert before[1] <= after[1]


@pytest.mark.parametrize("go", [Node.close, lambda node: node.reconfigure(weight=0)])
def test_no_job_is_lost_with_a_member_that_goes_or_drains(
    open_node: Open, go: Callable[[Node], None]
) -> None:
    node = open_node("a")
    names = run("Division of work", node)
    until("the first jobs are done", lambda: not names["jobs"])
    visitor = open_node("b", node.address)
    node.wait_for_members(2, LIMIT_SECONDS)
    names["jobs"].update(JOBS)
    names["work"]()
    assert names["jobs"], "the visitor owns some"
    go(visitor)
    until("all jobs are done", lambda: not names["jobs"])


def test_another_member_cleans_up_when_the_leader_goes(open_node: Open) -> None:
    nodes = cluster_of(open_node, "a", "b", "c")
    recipes = {node: run("Leader", node) for node in nodes}

    def terms() -> dict[int, Node]:
        lines = [(line, node) for node in nodes for line in recipes[node]["lines"]]
        return {int(line.split()[-1]): node for line, node in lines}

    with ThreadPoolExecutor(len(nodes)) as pool, contextlib.ExitStack() as stack:
        for node in nodes:
            stack.callback(node.close)
        loops = [pool.submit(names["clean_up_for_ever"]) for names in recipes.values()]
        until("one cleans up", terms)
        term, first = max(terms().items())
        first.close()
        until("another does", lambda: any(t > term and n is not first for t, n in terms().items()))
    assert all(isinstance(loop.exception(), GossipError) for loop in loops)


def test_flag_outlives_its_writer(open_node: Open) -> None:
    node, writer = cluster_of(open_node, "a", "b")
    is_on = run("Feature flags", node)["is_on"]
    assert is_on("new-checkout")
    assert not is_on("other")
    writer.wait_held(writer.share("flag:other", value=True), timeout=LIMIT_SECONDS)
    writer.close()
    until("the writer is gone", lambda: len(node.members()) == 1)
    assert is_on("other")
    node.share("flag:other", value=False)
    assert not is_on("other")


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
        division = run("Division of work", node)
        division["jobs"].update(JOBS)
        division["work"]()
        assert not division["lines"]
        with pytest.raises(NotReadyError):
            run("Roll-out of a configuration", node)
        node.reconfigure(seeds=[open_node("b").address])
        node.wait_synced(LIMIT_SECONDS)
        until("its jobs are done", lambda: not any(map(node.owns, [*division["jobs"]])))
        assert division["lines"]
        assert division["jobs"], "the others are left to the seed"
