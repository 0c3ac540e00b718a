"""A leaving node finishes the messages that it has received, and never waits in vain."""

from __future__ import annotations

import asyncio
import queue
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest
from cluster_gossip import Kind, errors
from conftest import PATIENCE, ending, program, until

BACKLOG = 100
#: Waiting in vain outlasts the tests' patience.
FOREVER = "10m"


@pytest.fixture
def nodes(open_node):
    client = open_node()
    worker = open_node(client, leave_timeout=FOREVER)
    for node in (client, worker):
        node.wait_for_members(2, timeout=PATIENCE)
        node.wait_synced(PATIENCE)
    yield client, worker
    worker.kill()


def await_listeners(node, topic, count):
    until(f"{count} listeners of {topic}", lambda: len(node.listeners(topic)) == count)


def on_thread(call):
    threading.Thread(target=call, daemon=True).start()


def serve_with_callback(node, handle):
    node.on_message("jobs", handle)


def serve_with_loop(node, handle):
    def serve():
        for message in node.listen("jobs"):
            handle(message)

    on_thread(serve)


def serve_with_task(node, handle):
    async def serve():
        async for message in node.listen_async("jobs"):
            handle(message)

    on_thread(lambda: asyncio.run(serve()))


@pytest.mark.parametrize("serve", [serve_with_callback, serve_with_loop, serve_with_task])
def test_handler_finishes_its_backlog_and_can_use_the_node(nodes, serve):
    client, worker = nodes
    started, done = threading.Event(), []

    def handle(message):
        started.set()
        await_listeners(client, "jobs", 0)
        worker.set("last", message.value)
        worker.send("done", message.value)

    with client.listen("done") as results:
        serve(worker, handle)
        await_listeners(client, "jobs", 1)
        await_listeners(worker, "done", 1)
        for number in range(BACKLOG):
            client.send("jobs", number)
        client.wait_sent(PATIENCE)
        assert started.wait(PATIENCE)
        assert worker.leave(PATIENCE)
        while batch := results.take(0):
            done += [message.value for message in batch]
    assert done == list(range(BACKLOG))


def test_aclose_lets_tasks_finish_their_requests(nodes):
    client, worker = nodes
    client.on_request("lookup", lambda request: request.value * 2)

    async def handle(request):
        while client.listeners("jobs"):
            await asyncio.sleep(0.001)
        return (await worker.request_async("lookup", request.value)).value

    async def main():
        serving = worker.on_request_async("jobs", handle)
        await_listeners(client, "jobs", 1)
        await_listeners(worker, "lookup", 1)
        jobs = [asyncio.create_task(client.request_async("jobs", n, timeout=60)) for n in range(9)]
        await asyncio.sleep(0)
        await client.wait_sent_async(PATIENCE)
        await asyncio.wait_for(worker.aclose(), PATIENCE)
        await serving
        return [reply.value for reply in await asyncio.gather(*jobs)]

    assert asyncio.run(main()) == list(range(0, 18, 2))


@pytest.mark.parametrize("is_blocking", [False, True])
def test_own_request_completes_during_close(nodes, is_blocking):
    client, worker = nodes
    client.on_request("lookup", lambda _: until("it closes", lambda: worker.closed))
    await_listeners(worker, "lookup", 1)

    async def main():
        request = asyncio.create_task(worker.request_async("lookup", 1, timeout=60))
        await asyncio.sleep(0)
        worker.close() if is_blocking else await worker.aclose()
        return (await request).value

    with ThreadPoolExecutor() as pool:
        try:
            assert pool.submit(asyncio.run, main()).result(PATIENCE) is True
        finally:
            worker.kill()


@pytest.mark.parametrize("kind", ["callback", "next", "task"])
def test_requests_that_wait_for_an_ended_handler_are_refused(nodes, kind):
    client, worker = nodes
    handled, may_return = queue.Queue(), threading.Event()

    def handle(request):
        handled.put(request)
        may_return.wait(PATIENCE)

    async def handle_async(request):
        handled.put(request)
        await asyncio.Event().wait()

    async def main():
        if kind == "callback":
            # Blocks the dispatcher, so that all requests come in one batch.
            worker.on_message("block", lambda _: arrived.wait(PATIENCE))
            worker.send("block", 0)
            subscription = worker.on_request("jobs", handle)
        elif kind == "next":
            listener = worker.listen("jobs", replies=True)
        else:
            task = worker.on_request_async("jobs", handle_async)
        await_listeners(client, "jobs", 1)
        calls = [client.request_async("jobs", n, timeout=PATIENCE / 2) for n in range(48)]
        # Starts each request without letting the serving task run.
        other_loop.run(calls)
        client.wait_sent(PATIENCE)
        arrived.set()
        if kind == "next":
            handled.put(next(listener))
            listener.close()
        while handled.empty():
            await asyncio.sleep(0.001)
        if kind == "callback":
            subscription.unsubscribe(wait=False)
        elif kind == "task":
            task.cancel()
            with suppress(asyncio.CancelledError):
                await task
        may_return.set()

    arrived, other_loop = threading.Event(), Callers()
    asyncio.run(main())
    worker.reply(handled.get())
    outcomes = other_loop.outcomes.get(timeout=PATIENCE)
    assert [type(outcome) for outcome in outcomes[1:]] == [errors.NotFoundError] * 47
    assert handled.empty()


class Callers:
    """Runs requests on an event loop of their own."""

    def __init__(self):
        self.outcomes = queue.Queue()

    def run(self, calls):
        """Returns once all requests are sent."""
        are_sent = threading.Event()

        async def main():
            results = asyncio.gather(*calls, return_exceptions=True)
            await asyncio.sleep(0)
            are_sent.set()
            self.outcomes.put(await results)

        on_thread(lambda: asyncio.run(main()))
        assert are_sent.wait(PATIENCE)


PATTERNS = f"""
import asyncio, contextlib, signal, threading
from cluster_gossip import Node

def start(listen):
    node = Node(bind="127.0.0.1:0", leave_timeout={FOREVER!r})
    node.wait_synced()
    listener = listen(node, "jobs")
    for number in range(3):
        node.send("jobs", number)
    node.wait_sent()
    return node, listener

def on_thread(call):
    thread = threading.Thread(target=call)
    thread.start()
    return thread

def read_one(listener):
    for _ in listener:
        break

async def read_one_async(listener):
    async for _ in listener:
        break
"""


def run_abandoning_backlogs(code):
    """The program must succeed, and report nothing except the messages that it did not handle."""
    status, _, err = ending(program(code))
    assert status == 0 and err, err
    assert all("because their handlers had stopped" in line for line in err.splitlines()), err


def test_close_does_not_wait_for_a_loop_that_cannot_continue():
    run_abandoning_backlogs(
        PATTERNS
        + """
node, listener = start(Node.listen)
node.close()

node, listener = start(Node.listen)
next(listener), listener.take()
on_thread(node.close).join()

node, listener = start(Node.listen)
assert iter(listener).take == listener.take
read_one(listener)
node.close()

node, listener = start(Node.listen)
for _ in listener:
    break
on_thread(node.close).join()

node, listener = start(Node.listen)
for _ in listener:
    node.close()

node, listener = start(Node.listen)
with contextlib.suppress(KeyboardInterrupt), node:
    for _ in listener:
        signal.raise_signal(signal.SIGINT)

node, listener = start(Node.listen)
def read_until_closing():
    for _ in listener:
        has_read.set()
        while node.listeners("jobs"):
            pass
        break
has_read = threading.Event()
on_thread(read_until_closing)
has_read.wait()
node.close()

closed = threading.Event()
def close_in_callback(node, topic):
    node.on_message(topic, lambda _: (may_close.wait(), node.close(), closed.set()))
may_close = threading.Event()
start(close_in_callback)
may_close.set()
closed.wait()

# The exit waits for neither a loop nor a callback.
node, listener = start(Node.listen)
read_one(listener)
later, _ = start(lambda node, topic: node.on_message(topic, lambda _: threading.Event().wait()))
"""
    )


def test_asyncio_close_does_not_wait_for_a_loop_that_cannot_continue():
    run_abandoning_backlogs(
        PATTERNS
        + """
async def main():
    node, listener = start(Node.listen_async)
    await listener.__anext__()
    await node.aclose()

    node, listener = start(Node.listen_async)
    await read_one_async(listener)
    await asyncio.wait_for(node.aclose(), 600)

    node, listener = start(Node.listen_async)
    await asyncio.create_task(read_one_async(listener))
    await node.aclose()

    node, listener = start(Node.listen_async)
    async for _ in listener:
        await node.aclose()

    async def stall(listener):
        async for _ in listener:
            has_read.set()
            await asyncio.Event().wait()

    node, listener = start(Node.listen_async)
    has_read = asyncio.Event()
    task = asyncio.create_task(stall(listener))
    await has_read.wait()
    node.close()

    node, listener = start(Node.listen_async)
    async with node:
        async for _ in listener:
            signal.raise_signal(signal.SIGINT)
            await asyncio.Event().wait()

with contextlib.suppress(KeyboardInterrupt):
    asyncio.run(main())
"""
    )


@pytest.mark.parametrize("logs", [False, True])
def test_unfinished_work_is_reported_once(logs):
    code = """
        import sys, threading, time
        from cluster_gossip import Node
        node = Node(bind="127.0.0.1:0", leave_timeout="100ms")
        leads, stuck = threading.Event(), threading.Event()
        if sys.argv[1] == "True":
            node.log_to()
        work = lambda lead: (leads.set(), threading.Event().wait())
        campaign = lambda: node.run_as_leader("cron", work, quorum=0)
        threading.Thread(target=campaign, daemon=True).start()
        leads.wait()

        def handle(message):
            stuck.set()
            while True:
                try:
                    node.state
                except Exception:
                    return
                time.sleep(0.005)

        node.on_message("jobs", handle)
        for number in range(100):
            node.send("jobs", number)
        stuck.wait()
        node.close()
        """
    status, _, errors = ending(program(code, str(logs)))
    assert status == 0, errors
    assert errors.count("100 received messages and requests were not handled") == 1, errors
    assert errors.count("did not stop within leave_timeout") == 1, errors


@pytest.mark.parametrize("kind", ["message", "change"])
def test_running_callback_can_use_the_node_beyond_leave_timeout(pair, kind):
    node, peer = pair
    started, members = threading.Event(), []

    def slow(_):
        started.set()
        time.sleep(1.5)
        node.share("last", 1)
        members.extend(node.members())

    if kind == "message":
        node.on_message("jobs", slow)
    else:
        node.on_change(slow, key="key", kinds=Kind.ENTRIES)
    node.wait_synced(PATIENCE)
    node.send("jobs", 1)
    node.set("key", 1)
    assert started.wait(PATIENCE)
    node.close()
    assert len(members) == 2
    assert peer.shared_value("last", 0) == 1


def test_running_async_request_handler_finishes_beyond_leave_timeout(pair):
    node, peer = pair
    warnings = []
    node.on_change(lambda change: warnings.append(change.text), kinds=Kind.WARNING)

    async def main():
        started = asyncio.Event()

        async def slow(_):
            started.set()
            await asyncio.sleep(1.5)
            node.share("last", 1)
            return "done"

        node.on_request_async("jobs", slow)
        await node.wait_listening_async(PATIENCE)
        request = asyncio.ensure_future(peer.request_async("jobs", 1, timeout=30))
        await started.wait()
        await node.aclose()
        return await request

    assert asyncio.run(main()).value == "done"
    assert peer.shared_value("last", 0) == 1
    assert not [text for text in warnings if "not handled" in text]
