"""The recipes of the guides and of docs/redis-etcd.md, run as printed in loopback clusters."""

from __future__ import annotations

import asyncio
import contextlib
import re
import socket
import sqlite3
import threading
import uuid
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from support.checkout import ROOT
from support.waiting import LIMIT_SECONDS, until

# isort: split
# The driver has put the binding on the path.
from cluster_gossip import LimitError, Node, NotReadyError, RequestFailedError

GUIDES = ("state", "shared", "pubsub", "messages", "owners", "leader", "agreement", "redis-etcd")
PAGES = (*GUIDES, *(f"reference/{page}" for page in ("jobs", "messages", "state")))
TEXT = "".join((ROOT / "docs" / f"{page}.md").read_text(encoding="utf-8") for page in PAGES)
RECIPES = dict(re.findall(r"(?ms)^```python name=(\S+)\n(.*?)^```$", TEXT))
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


def run(title: str, node: Node, **given: object) -> dict[str, Any]:
    """Returns the names of a recipe. `lines` has what it prints."""
    lines: list[str] = []
    names = {"node": node, "lines": lines, "print": lambda *words: lines.append(" ".join(words))}
    names.update(given)
    exec(RECIPES[title], names)  # noqa: S102 (the page is the code under test)
    return names


def test_each_recipe_is_tested() -> None:
    assert "```python\n" not in TEXT, "give each recipe a name"
    tested = set(re.findall(r'\brun\("([\w-]+)"', Path(__file__).read_text(encoding="utf-8")))
    # The Python binding's test_journals.py runs these two.
    assert set(RECIPES) == tested | {"merged", "fold"}


def until_listeners(nodes: list[Node], topic: str, count: int) -> None:
    until("listeners are known", lambda: all(len(n.listeners(topic)) == count for n in nodes))


def test_scatter_adds_replies_and_names_failures(open_node: Open) -> None:
    nodes = cluster_of(open_node, "a", "b", "c")
    a, b, c = (run("scatter", node) for node in nodes)
    a["connections"], b["connections"], c["connections"] = [1], [2, 3], None
    until_listeners(nodes, "connections", 3)
    assert a["count_connections"](LIMIT_SECONDS) == 3
    assert [line.split()[:3] for line in a["lines"]] == [["c", "FAILED", "TypeError:"]]


def test_owner_counts_the_visits_at_all_members(open_node: Open) -> None:
    *nodes, _script = cluster_of(open_node, "a", "b", "c", "script")
    visits = [run("ask-owner", node)["visit"] for node in nodes]
    until_listeners(nodes, "visit", 3)
    until("all own keys", lambda: all(len(node.owners("", 4)) == 4 for node in nodes))
    assert [visit(str(user)) for user in range(20) for visit in visits] == [1, 2, 3] * 20


def test_concurrent_handlers_overlap(open_node: Open) -> None:
    (node,) = cluster_of(open_node, "a")

    async def main() -> None:
        second_has_run = asyncio.Event()

        async def handler(number: int) -> int:
            if number == 2:
                second_has_run.set()
            await second_has_run.wait()
            return 4 // number

        server = asyncio.create_task(run("concurrent", node)["serve"]("t", handler, 2))
        await asyncio.sleep(0)
        calls = [node.request_async("t", n, timeout=LIMIT_SECONDS) for n in (1, 2, 4)]
        assert [reply.value for reply in await asyncio.gather(*calls)] == [4, 2, 1]
        with pytest.raises(RequestFailedError, match="zero"):
            await node.request_async("t", 0, timeout=LIMIT_SECONDS)
        server.cancel()

    asyncio.run(main())


def test_blocking_send_outlasts_a_full_buffer(open_node: Open) -> None:
    a, b = nodes = cluster_of(open_node, "a", "b")
    messages, waits = b.listen("t"), []
    until_listeners(nodes, "t", 1)
    a.reconfigure(max_message_buffer="8MiB", test_cut=b.address)

    def wait_send_room(size: int, timeout: float) -> None:
        waits.append(size)
        a.reset_setting("test_cut")
        a.wait_send_room(size, timeout)

    names = run("backpressure", a)
    names["node"] = SimpleNamespace(send=a.send, wait_send_room=wait_send_room)
    assert [names["send_blocking"]("t", bytes([n]) * (1 << 20)) for n in range(9)] == [1] * 9
    assert waits
    assert [next(messages).value[0] for _ in range(9)] == list(range(9))


def done_by(node: Node) -> set[str]:
    """The jobs that the recipe does at this node, if all are open."""
    names = run("jobs", node)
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
    names = run("jobs", node)
    until("the first jobs are done", lambda: not names["jobs"])
    visitor = open_node("b", node.address)
    node.wait_for_members(2, LIMIT_SECONDS)
    names["jobs"].update(JOBS)
    names["work"]()
    assert names["jobs"], "the visitor owns some"
    go(visitor)
    until("all jobs are done", lambda: not names["jobs"])


def test_drained_member_owns_no_keys_when_it_finishes_its_requests(open_node: Open) -> None:
    *others, drained = cluster_of(open_node, "a", "b", "c")
    owners: set[str] = set()

    def finish_requests() -> None:
        owners.update(node.owners(job)[0].id for node in others for job in JOBS)

    run("drain", drained, finish_requests=finish_requests)
    assert owners == {"a", "b"}


@pytest.mark.slow
def test_relay_reports_progress_and_backup_runs_once(open_node: Open) -> None:
    [node] = cluster_of(open_node, "a")
    relay, backup = run("watchdog", node), run("try-acquire", node)
    with ThreadPoolExecutor(1) as pool, contextlib.closing(node):
        loop = pool.submit(relay["relay_forever"])
        assert backup["back_up_unless_busy"]()
        until("two batches are relayed", lambda: len(relay["lines"]) >= 2)
    assert (loop.result(), len(backup["lines"])) == (None, 1)


def test_flag_outlives_its_writer(open_node: Open) -> None:
    node, writer = cluster_of(open_node, "a", "b")
    is_on = run("feature-flags", node)["is_on"]
    assert is_on("new-checkout")
    assert not is_on("other")
    writer.wait_held(writer.share("flags/other", value=True), timeout=LIMIT_SECONDS)
    writer.close()
    until("the writer is gone", lambda: len(node.members()) == 1)
    assert is_on("other")
    node.share("flags/other", value=False)
    assert not is_on("other")
    node.share("flags/other", "true")
    assert is_on("other")
    node.share("flags/other", "flase")
    assert is_on("other")
    assert node.metrics()["shared_values_rejected"] == 1


def test_roll_out_is_done_when_all_use_the_version(open_node: Open) -> None:
    node, other = cluster_of(open_node, "a", "b")
    assert not run("rollout", node)["is_done"]
    other.set_and_wait("config:used", "6.9", timeout=LIMIT_SECONDS)
    assert not run("rollout", node)["is_done"]
    other.set_and_wait("config:used", "7.0", timeout=LIMIT_SECONDS)
    assert run("rollout", node)["is_done"]


def test_node_with_late_seed_gives_no_answer_until_it_is_synced(open_node: Open) -> None:
    # Keeps the port of the seed, and answers nothing.
    with socket.socket(type=socket.SOCK_DGRAM) as silent:
        silent.bind(("127.0.0.1", 0))
        node = open_node("a", f"127.0.0.1:{silent.getsockname()[1]}")
        division = run("jobs", node)
        division["jobs"].update(JOBS)
        division["work"]()
        assert not division["lines"]
        with pytest.raises(NotReadyError):
            run("rollout", node)
        node.reconfigure(seeds=[open_node("b").address])
        node.wait_synced(LIMIT_SECONDS)
        until("its jobs are done", lambda: not any(map(node.owns, [*division["jobs"]])))
        assert division["lines"]
        assert division["jobs"], "the others are left to the seed"


def test_tags_select_members(open_node: Open) -> None:
    node, other, _ = cluster_of(open_node, "a", "b", "c")
    assert run("tags", other)["web_servers"] == ["b"]
    until("a sees both tags", lambda: run("tags", node)["web_servers"] == ["a", "b"])


def test_subscriber_resumes_at_its_saved_position(open_node: Open) -> None:
    node, publisher = cluster_of(open_node, "a", "b")
    stored: dict[str, int] = {}
    handled: list[str] = []

    def save_and_stop(positions: dict[str, int]) -> None:
        stored.update(positions)
        raise InterruptedError

    for order in ("first", "second"):
        publisher.append("orders", order)
    for reader in (node, publisher):
        with pytest.raises(InterruptedError):
            run("resume", reader, load=stored.copy, save=save_and_stop, handle=handled.append)
    assert handled == ["first", "second"]


def test_fencing_rejects_the_previous_leader(open_node: Open) -> None:
    node = open_node("a")
    save_progress = run("fencing", node)["save_progress"]
    with contextlib.closing(sqlite3.connect(":memory:")) as db:
        db.execute("CREATE TABLE jobs AS SELECT 'cron' AS name, 0 AS position, 0 AS term")
        with node.leading("cron", timeout=LIMIT_SECONDS) as previous:
            assert save_progress(db, previous, 1)
        with node.leading("cron", timeout=LIMIT_SECONDS) as current:
            assert save_progress(db, current, 2)
            assert not save_progress(db, previous, 3)
        assert db.execute("SELECT position FROM jobs").fetchall() == [(2,)]


def test_quorum_write_is_readable_on_three_members(open_node: Open) -> None:
    nodes = cluster_of(open_node, "a", "b", "c")
    run("quorum", nodes[0])
    assert [node.get("a", "config").value for node in nodes] == ["new"] * 3


def test_global_key_is_overwritten_deleted_and_expired(open_node: Open) -> None:
    a, b = (run("keys", node) for node in cluster_of(open_node, "a", "b"))
    a["put"]("color", "red")
    until("b reads it", lambda: b["get"]("color") == "red")
    b["put"]("color", "blue")
    until("a reads the new value", lambda: a["get"]("color") == "blue")
    a["delete"]("color")
    a["delete"]("missing")
    until("it is deleted", lambda: b["get"]("color") is None)
    a["put"]("color", "green")
    until("b reads it again", lambda: b["get"]("color") == "green")
    a["put"]("color", "green", ttl=0.05)
    until("it expires", lambda: b["get"]("color") is None)


def test_watch_mirrors_a_prefix(open_node: Open) -> None:
    node, writer = cluster_of(open_node, "a", "b")
    writer.wait_held(writer.share("config/size", 1), timeout=LIMIT_SECONDS)
    config = run("watch", node)["config"]
    until("it has the existing value", lambda: config["config/size"] == 1)
    writer.share("other", 0)
    writer.share("config/size", 2)
    until("it has the new value", lambda: config == {"config/size": 2, "config/mode": "fast"})
    writer.unshare("config/size")
    until("it has the default", lambda: config["config/size"] == 10)


def test_watch_survives_and_reports_mistakes(open_node: Open, caplog: Any) -> None:
    node, writer = cluster_of(open_node, "a", "b")
    node.log_to()
    names = run("watch", node)
    config = names["config"]
    writer.share("config/size", "25O")
    until("the typo is logged", lambda: '"config/size" is ignored' in caplog.text)
    assert (config["config/size"], node.metrics()["shared_values_rejected"]) == (10, 1)

    names["config"] = None  # makes the callback raise
    writer.share("config/mode", "slow")
    until("the exception is logged", lambda: "TypeError" in caplog.text)
    names["config"] = config
    writer.share("config/size", 250)
    until("it has the correction", lambda: config["config/size"] == 250)
    until("the gauge is cleared", lambda: node.metrics()["shared_values_rejected"] == 0)


def test_invalidation_evicts_one_key_on_every_member(open_node: Open) -> None:
    a, b = (run("invalidation", node) for node in cluster_of(open_node, "a", "b"))
    for names in (a, b):
        names["cache"].update(stale=1, fresh=2)
    a["invalidate"]("stale")
    assert a["cache"] == {"fresh": 2}
    until("b evicts the key", lambda: b["cache"] == {"fresh": 2})


def test_missed_invalidations_clear_the_cache(open_node: Open) -> None:
    node = open_node("a")
    names = run("invalidation", node)
    names["cache"].update(first=1, missed=2)
    names["invalidate"]("first")
    # All callbacks share one thread, so blocking it makes the subscriber fall behind.
    blocked, release = threading.Event(), threading.Event()
    node.on_change(lambda _: (blocked.set(), release.wait(LIMIT_SECONDS)), key="block")
    node.set("block", 1)
    assert blocked.wait(LIMIT_SECONDS)
    node.append("invalidate", "missed")
    for number in range(10_000):
        names["invalidate"](f"key {number}")
    assert names["cache"] == {"missed": 2}
    release.set()
    until("the cache is cleared", lambda: not names["cache"])


def test_counter_adds_up_the_present_members(open_node: Open) -> None:
    nodes = cluster_of(open_node, "a", "b")
    a, b = (run("counter", node) for node in nodes)
    assert a["total"]("connections") == 0
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda names: names["increment"]("connections"), [a, a, b] * 100))
    until("no increment is lost", lambda: a["total"]("connections") == 300)
    nodes[1].close()
    until("b's count drops out", lambda: a["total"]("connections") == 200)


def test_rate_limit_counts_requests_on_all_members(open_node: Open) -> None:
    nodes = cluster_of(open_node, "a", "b")
    a, b = (run("rate-limit", node) for node in nodes)
    a["time"] = b["time"] = clock = SimpleNamespace(time=lambda: 0)
    assert all(a["allow"]("ada", 3, window=3600) for _ in range(2))
    until("b has a's count", lambda: [it.value for it in nodes[1].entries("rate:")] == [2])
    assert [b["allow"]("ada", 3, window=3600) for _ in range(2)] == [True, False]
    assert b["allow"]("bob", 3, window=3600)
    clock.time = lambda: 3600
    assert b["allow"]("ada", 3, window=3600)


def test_presence_drops_the_users_of_a_crashed_member(open_node: Open) -> None:
    nodes = cluster_of(open_node, "a", "b")
    a, b = (run("presence", node) for node in nodes)
    assert a["online_users"]() == set()
    for names, user in ((a, "ada"), (a, "bob"), (b, "bob"), (b, "eve")):
        names["connect"](user, 1)
    until("all are online", lambda: a["online_users"]() == {"ada", "bob", "eve"})
    nodes[1].kill()
    until("eve is offline", lambda: a["online_users"]() == {"ada", "bob"})
    assert [a["is_online"](user) for user in ("bob", "eve")] == [True, False]


def test_presence_keeps_a_user_until_the_last_session_ends(open_node: Open) -> None:
    names = run("presence", open_node("a"))
    for user, session in (("ada", 1), ("ada", 2), ("ada:admin", 3)):
        names["connect"](user, session)
    names["disconnect"]("ada", 1)
    assert names["is_online"]("ada")
    names["disconnect"]("ada", 2)
    assert not names["is_online"]("ada")


def test_replicated_write_survives_a_crash_of_its_writer(open_node: Open) -> None:
    node, writer = cluster_of(open_node, "a", "b")
    put_replicated = run("replicated", writer)["put_replicated"]
    with pytest.raises(TimeoutError):
        put_replicated("mode", "unconfirmed", copies=3, timeout=0.05)
    put_replicated("mode", "safe", timeout=LIMIT_SECONDS)
    writer.kill()
    until("the writer is dead", lambda: len(node.members()) == 1)
    assert node.get_shared("mode").value == "safe"


def test_barrier_opens_when_all_members_have_reached_it(open_node: Open) -> None:
    a, b = (run("barrier", node)["barrier"] for node in cluster_of(open_node, "a", "b"))
    with pytest.raises(TimeoutError):
        a("alone", 2, timeout=0.05)
    with ThreadPoolExecutor(2) as pool:
        list(pool.map(lambda barrier: barrier("loaded", 2, LIMIT_SECONDS), (a, b)))
    with pytest.raises(TimeoutError):
        a("loaded", 3, timeout=0.05)


def test_barrier_counts_a_member_that_has_exited(open_node: Open) -> None:
    first, second = cluster_of(open_node, "a", "b")
    run("barrier", first)["barrier"]("loaded", 1, LIMIT_SECONDS)
    first.close()
    until("a has left", lambda: len(second.members()) == 1)
    run("barrier", second)["barrier"]("loaded", 2, LIMIT_SECONDS)


# The sizes that docs/redis-etcd.md states for its recipes: ten times a usual size.


@pytest.mark.slow
def test_global_keys_at_size(open_node: Open) -> None:
    nodes = cluster_of(open_node, "a", "b", "c")
    a, _, c = (run("keys", node) for node in nodes)
    keys = [f"product:{number:012}" for number in range(50_000)]
    for key in keys:
        a["put"](key, "x" * 100, ttl=3600)
    until("c has all keys", lambda: all(map(c["get"], keys)))
    with pytest.raises(LimitError):
        a["put"]("large", bytes(8 << 20))


@pytest.mark.slow
def test_watch_at_size(open_node: Open) -> None:
    node, _, writer = cluster_of(open_node, "a", "b", "c")
    names = run("watch", node)
    keys = [f"config/{number}" for number in range(10_000)]
    names["DEFAULTS"].update(dict.fromkeys(keys, 0))
    for value in (1, 2):
        for key in keys:
            writer.share(key, value)
    until("all are applied", lambda: all(names["config"].get(key) == 2 for key in keys))


@pytest.mark.slow
def test_invalidation_at_size(open_node: Open) -> None:
    a, *others = (run("invalidation", node) for node in cluster_of(open_node, "a", "b", "c"))
    keys = [f"product:{number}" for number in range(10_000)]
    for names in others:
        names["cache"].update(dict.fromkeys([*keys, "unchanged"]))
    for key in keys:
        a["invalidate"](key)
    until("all are evicted", lambda: all(len(names["cache"]) <= 1 for names in others))
    assert [names["cache"] for names in others] == [{"unchanged": None}] * 2


@pytest.mark.slow
def test_counters_at_size(open_node: Open) -> None:
    members = [run("counter", node) for node in cluster_of(open_node, "a", "b", "c")]
    keys = [f"room:{number}" for number in range(10_000)]
    for names in members:
        for key in keys * 3:
            names["increment"](key)
    until("no increment is lost", lambda: all(members[0]["total"](key) == 9 for key in keys))


@pytest.mark.slow
def test_rate_limit_at_size(open_node: Open) -> None:
    nodes = cluster_of(open_node, "a", "b", "c")
    a, _, c = (run("rate-limit", node) for node in nodes)
    a["time"] = c["time"] = SimpleNamespace(time=lambda: 0)
    clients = range(100_000)
    assert all(a["allow"](client, 1, window=3600) for client in clients)
    until("c has all counts", lambda: len(nodes[2].entries("rate:")) == len(clients))
    assert not any(c["allow"](client, 1, window=3600) for client in clients)


@pytest.mark.slow
def test_presence_at_size(open_node: Open) -> None:
    members = [run("presence", node) for node in cluster_of(open_node, "a", "b", "c")]
    users = [f"user{number}" for number in range(100_000)]
    for number, user in enumerate(users):
        members[number % 3]["connect"](user, number)
    until("all are online", lambda: all(map(members[0]["is_online"], users)))
    assert members[0]["online_users"]() == set(users)


@pytest.mark.slow
def test_replicated_writes_at_size(open_node: Open) -> None:
    writer, *others = cluster_of(open_node, "a", "b", "c")
    put_replicated = run("replicated", writer)["put_replicated"]
    for number in range(10_000):
        put_replicated(f"order:{number}", number, timeout=LIMIT_SECONDS)
        assert any(node.get_shared(f"order:{number}") for node in others)


@pytest.mark.slow
def test_barrier_at_size(open_node: Open) -> None:
    nodes = cluster_of(open_node, *map(str, range(50)))
    barriers = [run("barrier", node)["barrier"] for node in nodes]
    with ThreadPoolExecutor(len(nodes)) as pool:
        list(pool.map(lambda barrier: barrier("loaded", len(nodes), LIMIT_SECONDS), barriers))
