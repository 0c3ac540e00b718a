"""Services and schedules: their functions, threads and tasks. The core tests the rules."""

import asyncio
import gc
import queue
import socket
import threading
import time
from datetime import UTC, timedelta

import pytest
from cluster_gossip import _services, _times, _watch, errors
from conftest import PATIENCE, until


def reason(node):
    """Why the endpoint of "web" is withdrawn, or None."""
    entry = node.get("cluster:service/web").get(node.id)
    return entry and entry.value.split("\n")[2]


def raises():
    raise OSError("no database")


async def raises_async():
    raises()


async def hangs():
    await asyncio.Event().wait()


async def is_cancelled():
    raise asyncio.CancelledError


FAILING_CHECKS = [
    (raises, "no database"),
    (raises_async, "no database"),
    (lambda: raises_async(), "no database"),  # not a coroutine function
    (lambda: False, "returned False"),
    (hangs, "did not return"),
    (is_cancelled, "was cancelled"),
]


@pytest.mark.parametrize(("check", "expected"), FAILING_CHECKS)
def test_failing_check_is_published_with_and_without_an_event_loop(
    node, monkeypatch, check, expected
):
    monkeypatch.setattr(_services, "_TIMEOUT", 0.05)

    async def main():
        registration = node.register_service("web", "a", check=check)
        has_failed = lambda: expected in reason(node)
        await asyncio.get_running_loop().run_in_executor(None, until, "it fails", has_failed)
        await registration.aclose()

    asyncio.run(main())
    node.register_service("web", "a", check=check)
    until("it fails", lambda: expected in reason(node))


def test_registration_outlives_its_result_and_ends_with_close(node):
    node.register_service("web", "a")
    other = node.register_service("api", "http://:1", check=lambda: None, probe=False)
    gc.collect()
    assert node.service("web").pick() == "a"
    until("it is healthy", lambda: node.service("api").endpoints() == ["http://127.0.0.1:1"])
    other.close()
    other.close()
    with pytest.raises(errors.NotFoundError, match='"api" has no endpoint'):
        node.service("api").pick()


def test_endpoint_is_withdrawn_while_its_port_is_closed(node):
    with socket.create_server(("127.0.0.1", 0)) as server:
        address = server.getsockname()
        node.register_service("web", f"http://:{address[1]}")
        until("it is published", node.service("web").endpoints)
    until("it is withdrawn", lambda: not node.service("web").endpoints())
    assert reason(node) == "its port has closed"
    with socket.create_server(address):
        until("it is back", node.service("web").endpoints)


def test_waits_of_checks_and_schedules_are_not_sliced(node, monkeypatch):
    timeouts = queue.Queue()

    def record(*arguments):
        timeout_ms = _times.wait_slice(*arguments)
        timeouts.put((threading.current_thread().name, timeout_ms))
        return timeout_ms

    monkeypatch.setattr(_watch, "wait_slice", record)
    node.register_service("web", "a", check=lambda: True)
    node.schedule("job", "0 3 * * *", print)
    awake = {"cluster-gossip-check", "cluster-gossip-schedule"}
    end = time.monotonic() + PATIENCE
    while awake:
        assert time.monotonic() < end, awake
        name, timeout_ms = timeouts.get(timeout=PATIENCE)
        if timeout_ms > _times.SLICE_MS:
            awake.discard(name)


@pytest.mark.slow
def test_endpoint_is_withdrawn_while_its_event_loop_hangs(node):
    async def main():
        node.register_service("web", "a")
        await asyncio.sleep(0)
        assert reason(node) is None
        assert "has not responded" in until("it is withdrawn", lambda: reason(node))
        await asyncio.get_running_loop().run_in_executor(
            None, until, "it is back", lambda: not reason(node)
        )

    asyncio.run(main())


def test_mistakes_fail_at_the_call(node):
    with pytest.raises(errors.InvalidArgumentError, match="hour field"):
        node.schedule("job", "0 24 * * *", print)
    with pytest.raises(errors.InvalidArgumentError, match="time zone"):
        node.schedule("job", "0 3 * * *", print, timezone="Mars/Olympus")
    with pytest.raises(TypeError, match="takes the run or nothing"):
        node.schedule("job", "1s", lambda first, second: None)
    with pytest.raises(TypeError, match="check must be a function"):
        node.register_service("web", "a", check=True)


def test_each_kind_of_function_runs_and_survives_its_exceptions(node):
    node.log_to()
    runs = {name: queue.Queue() for name in ("thread", "task", "lambda", "bare")}

    def fail_first(name, run):
        runs[name].put((run, threading.current_thread() is threading.main_thread()))
        if runs[name].qsize() == 1:
            raise SystemExit(3) if name == "thread" else OSError

    async def on_loop(run, name="task"):
        fail_first(name, run)

    async def main():
        node.schedule("thread", timedelta(seconds=1), lambda run: fail_first("thread", run))
        node.schedule("task", "1s", on_loop)
        node.schedule("lambda", "1s", lambda run: on_loop(run, "lambda"))
        node.schedule("bare", "* * * * * *", lambda: fail_first("bare", None), timezone=UTC)
        end = time.monotonic() + PATIENCE
        while any(it.qsize() < 2 for it in runs.values()) and time.monotonic() < end:
            await asyncio.sleep(0.05)
        await node.aclose()

    asyncio.run(main())
    for name, is_on_loop in [("thread", False), ("task", True), ("lambda", True)]:
        (first, _), (second, was_on_loop) = runs[name].get_nowait(), runs[name].get_nowait()
        assert was_on_loop == is_on_loop
        assert first.slot.tzinfo is UTC and first.slot <= second.slot
        assert 0 < first.term < second.term
    assert runs["bare"].qsize() >= 2


@pytest.mark.slow
def test_async_runs_leave_no_thread_behind_and_close_waits_for_the_last(open_node):
    node, finished = open_node(), []

    async def main():
        third_has_started = asyncio.Event()

        async def work(run):
            if len(finished) == 2:
                third_has_started.set()
                await asyncio.sleep(1.5)
            finished.append(run.slot)

        node.schedule("job", "1s", work)
        await asyncio.wait_for(third_has_started.wait(), PATIENCE)
        assert sum(it.name == "cluster-gossip-term" for it in threading.enumerate()) <= 2
        await node.aclose()

    asyncio.run(main())
    assert len(set(finished)) == 3


def test_cancelled_check_leaves_no_unread_exception(caplog):
    async def cancel_a_check():
        check = asyncio.ensure_future(_services._with_timeout(asyncio.Event().wait()))
        await asyncio.sleep(0)
        check.cancel()
        await asyncio.wait([check])

    asyncio.run(cancel_a_check())
    gc.collect()
    assert "never retrieved" not in caplog.text
