"""How a schedule calls its function. The core tests the rules."""

import asyncio
import queue
import sys

import pytest
from cluster_gossip import errors
from conftest import PATIENCE, until


def outcome(node, name):
    runs = node.shared_value(f"schedule:{name}", {}).get("runs", [])
    return next((run["outcome"] for run in runs if run["outcome"] != "running"), None)


def test_run_goes_only_to_a_required_parameter_or_one_named_run(node):
    got = {}

    def purge(dry_run=False):
        got["optional"] = dry_run

    def named(days=30, *, run=None):
        got["named"] = days, run

    def required(context, days=30):
        got["required"] = days, context

    slots = {it.__name__: node.schedule(it.__name__, "@yearly", it) for it in (named, required)}
    slots = {name: job.run_now() for name, job in slots.items()}
    node.schedule("purge", "@yearly", purge).run_now()
    until("all have run", lambda: len(got) == 3)
    assert got["optional"] is False
    for name, slot in slots.items():
        days, run = got[name]
        assert (days, run.slot) == (30, slot)
        assert run.since == slot.replace(month=1, day=1, hour=0, minute=0, second=0, microsecond=0)


def test_exit_status_decides_the_outcome_and_never_ends_the_event_loop(node):
    node.log_to()

    async def exits(status):
        sys.exit(status)

    async def succeeds():
        await exits(0)

    async def fails():
        await exits("no database")

    jobs = {"thread": sys.exit, "task": succeeds, "lambda": lambda: exits(0), "fails": fails}

    async def main():
        for name, work in jobs.items():
            node.schedule(name, "@yearly", work).run_now()
        await asyncio.to_thread(until, "all end", lambda: all(outcome(node, it) for it in jobs))
        assert [outcome(node, it) for it in jobs] == ["succeeded"] * 3 + ["failed"]
        await node.aclose()

    asyncio.run(main())


def test_schedule_can_be_registered_again_right_after_stop(node):
    runs = queue.Queue()
    for _ in range(20):
        job = node.schedule("job", "@yearly", lambda: runs.put("stopped"))
        job.stop()
    with pytest.raises(errors.ClosedError):
        job.run_now()
    node.schedule("job", "1s", lambda: runs.put("new"))
    assert runs.get(timeout=PATIENCE) == "new"
