"""Leader jobs, and what happens to a lease when its node closes or its process exits."""

from __future__ import annotations

import asyncio
import copy
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Any

import cluster_gossip as cg
import pytest
from cluster_gossip import Lead, LeaseLostError, Node
from conftest import PATIENCE, Open, ending, program, until

# Elects at once, and loses no lease on a busy machine.
STEADY: dict[str, Any] = {"quorum": 0, "lease": 60}


def never(_: Lead) -> None:
    pytest.fail("the work was called")


def test_lone_node_leads_with_the_automatic_quorum(node: Node) -> None:
    assert node.run_if_elected("job", lambda _: None, lease=0.5, timeout=PATIENCE)
    with node.leading("job", quorum="auto", lease=0.5, timeout=PATIENCE) as lead:
        assert lead.term > 0


def test_job_campaigns_again_until_it_fails_as_the_leader(node: Node) -> None:
    terms = []

    def work(lead: Lead) -> None:
        terms.append(lead.term)
        if len(terms) == 3:
            raise ZeroDivisionError

    with pytest.raises(ZeroDivisionError):
        node.run_as_leader("job", work, retry=False, **STEADY)
    assert terms == sorted(set(terms))
    assert node.leader("job") is None


def test_failure_of_a_background_task_is_printed_without_a_log(node: Node, capfd: Any) -> None:
    async def work(_: Lead) -> None:
        raise ConnectionError("database is down")

    with pytest.raises(ConnectionError):
        asyncio.run(node.run_as_leader_async("job", work, retry=False, **STEADY))
    assert "database is down" in capfd.readouterr().err
    assert node.metrics()["jobs_ended"] == 1


def test_retry_survives_a_stray_cancellation_but_obeys_its_own(node: Node, caplog: Any) -> None:
    terms = []

    async def main() -> None:
        async def work(lead: Lead) -> None:
            terms.append(lead.term)
            if len(terms) == 1:
                raise asyncio.CancelledError
            job.cancel()
            try:
                await asyncio.sleep(PATIENCE)
            finally:
                raise ConnectionError("cleanup failed")

        job = asyncio.create_task(node.run_as_leader_async("job", work, retry=True, **STEADY))
        await asyncio.wait([job], timeout=PATIENCE)
        assert job.cancelled()

    asyncio.run(main())
    assert (len(terms), node.metrics()["job_failures"]) == (2, 1)
    assert "cleanup failed" in caplog.text


def test_hung_work_loses_its_term_is_logged_and_may_fail(node: Node) -> None:
    warnings: list[str] = []
    node.on_change(lambda change: warnings.append(change.text), kinds=cg.Kind.WARNING)
    job, terms = node.leader_job("job", quorum=0, lease=2, watchdog=0.05, retry=False), []

    def work(lead: Lead) -> None:
        terms.append(lead.term)
        if len(terms) == 1:
            until("it is reported", lambda: any(f"term {lead.term} ended" in w for w in warnings))
            assert node.leader("job") is None
            terms.append(0)
            raise ZeroDivisionError
        job.stop()

    assert job.run(work)
    assert len(terms) == 3
    with pytest.raises(RuntimeError, match="already run"):
        job.run(work)


@pytest.mark.slow
def test_progress_keeps_the_term_beyond_the_watchdog(node: Node) -> None:
    def work(lead: Lead) -> None:
        for _ in range(30):
            lead.report_progress()
            assert not lead.wait_end(0.1)
        assert lead.wait_end(PATIENCE)

    assert node.run_if_elected("job", work, watchdog=2, **STEADY)


@pytest.mark.slow
def test_blocked_event_loop_is_reported_and_replaced(pair: list[Node]) -> None:
    warnings: list[str] = []
    pair[0].on_change(lambda change: warnings.append(change.text), kinds=cg.Kind.WARNING)

    async def main() -> None:
        async with pair[0].leading("job", quorum=0) as lead:
            until("the other knows it", lambda: pair[1].is_synced and pair[1].leader("job"))
            with pair[1].leading("job", quorum=0, timeout=60 + PATIENCE) as successor:
                assert successor.term > lead.term
                assert not lead.is_held

    with pytest.raises(LeaseLostError):
        asyncio.run(main())
    assert any("#job_blocked" in text for text in warnings)


def test_close_waits_for_the_work(open_node: Open) -> None:
    node, started = open_node(leave_timeout=30), threading.Event()

    def work(lead: Lead) -> None:
        started.set()
        assert lead.wait_end(PATIENCE)
        time.sleep(0.15)
        node.set("cleaned-up", 1)  # fails if the node has left

    with ThreadPoolExecutor() as pool:
        job = pool.submit(node.run_as_leader, "job", work, **STEADY)
        assert started.wait(PATIENCE)
        node.close()
        job.result(PATIENCE)


def test_try_acquire_skips_beside_a_leader_and_times_out_without_one(pair: list[Node]) -> None:
    def work(_: Lead) -> None:
        until("the other knows it", lambda: pair[1].is_synced and pair[1].leader("job"))
        assert not pair[1].run_if_elected("job", never, timeout=0, **STEADY)

    assert pair[0].run_if_elected("job", work, **STEADY)
    with pytest.raises(cg.TimeoutError, match="quorum"):
        pair[0].run_if_elected("other", never, quorum=2, timeout=0.01)


def test_async_job_survives_a_ban_and_cleans_up_under_its_lease(pair: list[Node]) -> None:
    node, other = pair
    held_in_cleanup = []

    async def main() -> None:
        steps: asyncio.Queue[None] = asyncio.Queue()

        async def work(lead: Lead) -> None:
            steps.put_nowait(None)
            try:
                await asyncio.sleep(PATIENCE)
            finally:
                await asyncio.sleep(0.01)
                held_in_cleanup.append(lead.is_held)
                steps.put_nowait(None)

        # A node waits for a third of its lease after a ban.
        job = asyncio.create_task(node.run_as_leader_async("job", work, quorum=0, lease=4))
        for action in (lambda: other.ban(node.id), lambda: other.unban(node.id), job.cancel):
            await asyncio.wait_for(steps.get(), PATIENCE)
            action()
        with pytest.raises(asyncio.CancelledError):
            await job

    asyncio.run(main())
    assert held_in_cleanup == [False, True]
    assert node.leader("job") is None


@pytest.mark.parametrize("quorum", [0, 2])
@pytest.mark.parametrize("end", [Node.close, Node.kill])
def test_async_job_returns_when_the_node_ends(node: Node, quorum: int, end: Any) -> None:
    async def main() -> None:
        job = node.leader_job("job", quorum=quorum).run_async(lambda _: asyncio.sleep(PATIENCE))
        threading.Timer(0.15, end, [node]).start()
        await asyncio.wait_for(job, PATIENCE / 2)

    asyncio.run(main())


def test_work_takes_no_step_after_the_loop_was_blocked(node: Node) -> None:
    steps = []

    async def work(lead: Lead) -> None:
        asyncio.get_running_loop().call_soon(lead.wait_end, PATIENCE)
        await asyncio.sleep(0)
        steps.append(lead.term)

    with pytest.raises(LeaseLostError):
        asyncio.run(node.run_if_elected_async("job", work, watchdog=0.2, **STEADY))
    assert not steps


def test_swallowed_cancellation_is_repeated(node: Node) -> None:
    async def main() -> None:
        async with node.leading("job", quorum=0, lease=60):
            node.leave()
            with suppress(asyncio.CancelledError):
                await asyncio.sleep(PATIENCE)
            await asyncio.sleep(PATIENCE)
            pytest.fail("the work went on")

    with pytest.raises(LeaseLostError) as raised:
        asyncio.run(main())
    assert isinstance(raised.value, cg.GossipError)
    assert copy.copy(raised.value).message == str(raised.value)


SHUTDOWN = """
import sys, threading, time
import cluster_gossip as cg
node = cg.Node(cluster=sys.argv[1], seeds=sys.argv[2], bind="127.0.0.1:0", leave_timeout=0.5)
leads = []
def work():
    with node.leading("job", quorum=2, lease=2) as lead:
        leads.append(lead)
        print("leads", flush=True)
        time.sleep(600)
threading.Thread(target=work, daemon=True).start()
sys.stdin.readline()
print(time.monotonic() + leads[0].left, flush=True)
if sys.argv[3] == "close":
    node.close()
"""


@pytest.mark.slow
@pytest.mark.parametrize("how", ["exit", "close"])
def test_lease_runs_out_at_a_shutdown_during_the_work(pair: list[Node], how: str) -> None:
    starts: list[float] = []

    def work(_: Lead) -> None:
        starts.append(time.monotonic())

    for node in pair:
        job = node.leader_job("job", quorum=2, lease=2)
        threading.Thread(target=job.run, args=[work], daemon=True).start()
    host: Any = program(SHUTDOWN, pair[0].setting("cluster"), pair[0].address, how)
    assert host.stdout.readline() == "leads\n"
    starts.clear()
    promised = float(ending(host, "\n")[1])
    assert until("a successor leads", lambda: starts)[0] >= promised


def in_block(node: Node, work: Callable[[Lead], object]) -> None:
    with node.leading("job", timeout=PATIENCE, **STEADY) as lead:
        work(lead)


def as_job(node: Node, work: Callable[[Lead], object]) -> None:
    assert node.run_if_elected("job", work, timeout=PATIENCE, **STEADY)


def in_async_block(node: Node, work: Callable[[Lead], object]) -> None:
    async def main() -> None:
        async with node.leading("job", timeout=PATIENCE, **STEADY) as lead:
            work(lead)

    with pytest.raises(LeaseLostError):
        asyncio.run(main())


def as_async_job(node: Node, work: Callable[[Lead], object]) -> None:
    async def call(lead: Lead) -> None:
        work(lead)

    asyncio.run(node.run_if_elected_async("job", call, timeout=PATIENCE, **STEADY))


# A shutdown that waits for work in vain takes 25 s.
PROMPT_SECONDS = 15
each_form = pytest.mark.parametrize("run", [in_block, as_job, in_async_block, as_async_job])
each_end = pytest.mark.parametrize("end", [Node.leave, Node.close])


@each_form
@each_end
def test_shutdown_on_another_thread_waits_for_the_work(
    pair: list[Node], run: Any, end: Any
) -> None:
    first, second = pair
    steps: list[object] = []
    others = []

    def work(lead: Lead) -> None:
        until("the other knows it", lambda: second.is_synced and second.leader("job"))
        others.append(pool.submit(in_block, second, lambda _: steps.append("successor")))
        others.append(shutdown := pool.submit(end, first))
        assert lead.wait_end(PATIENCE)
        time.sleep(0.3)
        steps.append(shutdown.done())

    with ThreadPoolExecutor() as pool:
        run(first, work)
        for other in others:
            other.result(PROMPT_SECONDS)
    assert steps == [False, "successor"]


@each_form
@each_end
def test_shutdown_inside_the_work_waits_only_for_other_work(node: Node, run: Any, end: Any) -> None:
    steps = []

    def other_work(lead: Lead) -> None:
        steps.append("started")
        lead.wait_end(PATIENCE)
        time.sleep(0.3)
        steps.append(node.state)

    def work(lead: Lead) -> None:
        state, start = node.state, time.monotonic()
        end(node)
        assert time.monotonic() - start < PROMPT_SECONDS
        assert (steps, lead.is_held) == (["started", state], False)

    with ThreadPoolExecutor() as pool:
        other = pool.submit(node.run_as_leader, "other", other_work, **STEADY)
        until("the other job runs", lambda: steps)
        run(node, work)
        other.result()


def test_blocking_block_can_await_its_shutdown(node: Node) -> None:
    async def main() -> None:
        with node.leading("job", timeout=PATIENCE, **STEADY):
            await asyncio.wait_for(node.aclose(), PROMPT_SECONDS)

    asyncio.run(main())


def test_lease_runs_out_after_a_shutdown_inside_the_block(open_node: Open) -> None:
    first = open_node()
    others = [open_node(first), open_node(first)]
    options: dict[str, Any] = {"quorum": 2, "lease": 2}
    starts: list[float] = []

    def campaign(node: Node) -> None:
        node.run_as_leader("job", lambda _: starts.append(time.monotonic()), **options)

    for node in others:
        threading.Thread(target=campaign, args=[node], daemon=True).start()
    with first.leading("job", timeout=PATIENCE, **options) as lead:
        starts.clear()
        promised = time.monotonic() + lead.left
        first.leave()
        assert until("a successor leads", lambda: starts)[0] >= promised


EXITS = {
    "block on another thread": """
    entered = threading.Event()
    def work():
        with node.leading("job") as lead:
            entered.set()
            lead.wait_end()
            time.sleep(0.3)
            print("stopped")
    threading.Thread(target=work, daemon=True).start()
    entered.wait()
    """,
    "block of the main thread": """
    lead = node.leading("job").__enter__()
    print("stopped")
    """,
    "block of a stopped event loop": """
    import asyncio
    lead = asyncio.new_event_loop().run_until_complete(node.leading("job").__aenter__())
    print("stopped")
    """,
}


@pytest.mark.parametrize("name", EXITS)
def test_exit_waits_only_for_a_block_that_can_end(name: str) -> None:
    start = time.monotonic()
    host = program('\n    node = Node(bind="127.0.0.1:0")' + EXITS[name])
    assert ending(host) == (0, "stopped\n", "")
    assert time.monotonic() - start < PROMPT_SECONDS


def test_mistakes_are_named(node: Node) -> None:
    async def work(_: Lead) -> None:
        pass

    wrong: Any = "most"
    with pytest.raises(TypeError, match="_async"):
        node.run_as_leader("job", work, **STEADY)
    with pytest.raises(ValueError, match=r"auto.*most"):
        node.run_as_leader("job", never, quorum=wrong)
    with pytest.raises(ValueError, match="watchdog"):
        node.run_as_leader("job", never, watchdog=-1)
    with pytest.warns(RuntimeWarning, match="run_if_elected"):
        bool(node.leading("job"))
