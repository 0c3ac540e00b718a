"""Leaders, with `with` and `async with`.

Most tests have no quorum and a long lease, so that a busy machine cannot end a term.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from datetime import timedelta
from typing import Any

import cluster_gossip as cg
import pytest
from cluster_gossip import Lead, LeaseLostError, Node
from conftest import PATIENCE, Open, until

ENDS: list[Callable[[Node], object]] = [Node.leave, Node.close, Node.kill]


def leading(node: Node, timeout: float = PATIENCE) -> Lead:
    return node.leading("cron", quorum=0, lease=60, timeout=timeout)


def leader_id(node: Node) -> str | None:
    member = node.leader("cron")
    return None if member is None else member.id


def test_next_candidate_leads_after_the_block(pair: list[Node]) -> None:
    first, second = pair
    second.wait_synced(PATIENCE)
    assert second.leader("cron") is None

    def follow() -> int:
        with leading(second) as lead:
            return lead.term

    with ThreadPoolExecutor() as pool:
        with leading(first) as lead:
            assert lead.is_held
            assert 1 < lead.left <= 60
            assert not lead.wait_end(0.01)
            until("the other knows it", lambda: leader_id(second) == first.id)
            with pytest.raises(cg.TimeoutError, match=first.id[:8]), leading(second, 0.05):
                pass
            # Would be refused if the wait that failed had not resigned.
            next_term = pool.submit(follow)
        assert (lead.is_held, lead.left, lead.wait_end(PATIENCE)) == (False, 0, True)
        assert next_term.result(PATIENCE) > lead.term > 0


def test_exception_in_the_block_resigns(node: Node) -> None:
    with pytest.raises(ZeroDivisionError), leading(node) as former:
        _ = 1 / 0
    with leading(node) as lead:
        assert (former.is_held, lead.is_held) == (False, True)


def test_term_cannot_be_entered_again(node: Node) -> None:
    with leading(node) as lead:
        pass
    with pytest.raises(cg.ClosedError), lead:
        pass


@pytest.mark.parametrize("end", ENDS)
def test_end_of_the_node_ends_the_term(node: Node, end: Callable[[Node], object]) -> None:
    with leading(node) as lead, ThreadPoolExecutor() as pool:
        waited = pool.submit(lead.wait_end, PATIENCE)
        end(node)
        assert waited.result()
        assert not lead.is_held


def test_lost_quorum_cancels_the_task_before_it_resigns(pair: list[Node]) -> None:
    steps = []

    async def stand(node: Node, other: Node) -> None:
        async with node.leading("cron", quorum=2, lease=0.5) as lead:
            other.kill()
            try:
                await asyncio.sleep(PATIENCE)
            except asyncio.CancelledError:
                await asyncio.sleep(0.01)
                steps.append((lead.is_held, node.get_own("cluster:lead/cron") is not None))
                raise

    async def main() -> list[Any]:
        both = asyncio.gather(stand(*pair), stand(*pair[::-1]), return_exceptions=True)
        return list(await asyncio.wait_for(both, PATIENCE))

    results = asyncio.run(main())
    assert {type(result) for result in results} == {LeaseLostError, cg.ClosedError}
    assert any("no longer leads 'cron' in term" in str(result) for result in results)
    assert steps == [(False, True)]


@pytest.mark.parametrize("end", ENDS)
def test_task_goes_on_after_the_error(node: Node, end: Callable[[Node], object]) -> None:
    async def work() -> None:
        async with leading(node):
            asyncio.get_running_loop().call_later(0.01, end, node)
            await asyncio.sleep(PATIENCE)
            pytest.fail("the task was not cancelled")

    async def main() -> None:
        with pytest.raises(LeaseLostError):
            await work()
        await asyncio.sleep(0.01)
        assert getattr(asyncio.current_task(), "cancelling", int)() == 0

    asyncio.run(main())


@pytest.mark.parametrize("awaits", [False, True])
def test_block_that_outlives_its_term_raises(node: Node, *, awaits: bool) -> None:
    async def main() -> None:
        async with leading(node):
            node.leave()
            with suppress(asyncio.CancelledError):
                if awaits:
                    await asyncio.sleep(PATIENCE)

    with pytest.raises(LeaseLostError):
        asyncio.run(main())


def test_block_that_ends_in_time_leaves_no_task(node: Node) -> None:
    async def main() -> Lead:
        async with leading(node) as lead:
            await asyncio.sleep(0.01)
        await asyncio.sleep(0.05)
        assert len(asyncio.all_tasks()) == 1
        return lead

    assert not asyncio.run(main()).is_held


# Older tasks do not count their cancellations.
@pytest.mark.parametrize("is_lost", [False, True])
def test_cancellation_by_the_host_stays_one(node: Node, *, is_lost: bool) -> None:
    async def work() -> None:
        async with leading(node):
            if is_lost:
                node.leave()
                with suppress(asyncio.CancelledError):
                    await asyncio.sleep(PATIENCE)
            task: Any = asyncio.current_task()
            task.cancel()
            await asyncio.sleep(PATIENCE)

    with pytest.raises(asyncio.CancelledError):
        asyncio.run(work())


def test_wait_that_is_cancelled_or_times_out_resigns(node: Node) -> None:
    async def stand(timeout: float | None) -> None:
        async with node.leading("cron", quorum=2, timeout=timeout):
            pytest.fail("it leads without a quorum")

    async def main() -> None:
        task = asyncio.create_task(stand(None))
        await asyncio.sleep(0.01)
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task
        with pytest.raises(cg.TimeoutError):
            await stand(0.01)
        async with leading(node):
            pass

    asyncio.run(main())


def test_lease_is_exact_and_must_match(open_node: Open) -> None:
    first = open_node()
    # 16.1 * 1000 is a little more than 16100.
    with first.leading("cron", quorum=0, lease=16.1, timeout=PATIENCE):
        second = open_node(first)
        second.wait_synced(PATIENCE)
        until("the other knows it", lambda: leader_id(second))
        same = timedelta(seconds=16, milliseconds=100)
        for lease, error in [(16.101, cg.BadSettingError), (same, cg.TimeoutError)]:
            with pytest.raises(error), second.leading("cron", quorum=0, lease=lease, timeout=0):
                pass


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ({"quorum": -1}, "quorum.*-1"),
        ({"quorum": 1 << 64}, "quorum"),
        ({"lease": -3}, "lease.*-3"),
        ({"lease": 0.1}, "lease"),
        ({"lease": 3000}, "lease"),
        ({"lease": (1 << 32) / 1000 + 3}, "lease"),
        ({"name": ""}, "name"),
    ],
)
def test_wrong_arguments_are_named(node: Node, options: dict[str, Any], words: str) -> None:
    arguments: dict[str, Any] = {"name": "cron", "timeout": 0, **options}
    with pytest.raises(ValueError, match=words), node.leading(**arguments):
        pass


def test_wrong_names_are_refused(node: Node) -> None:
    with pytest.raises(cg.InvalidArgumentError, match="243 bytes.*1 to 242"):
        node.leader("x" * 243)
    with leading(node) as lead:
        with pytest.raises(cg.InvalidArgumentError, match="cron"), leading(node):
            pass
        assert lead.is_held
