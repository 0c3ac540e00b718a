"""Routing keys, and messages under load."""

from __future__ import annotations

import asyncio
import queue
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest
from cluster_gossip import Change, Node, errors
from conftest import PATIENCE, Open, ending, program, run, until

linux_only = pytest.mark.skipif(sys.platform != "linux", reason="uses Linux's resource limits")


def test_key_reaches_its_owner_and_then_the_next_one(pair: list[Node]) -> None:
    a, b = pair
    a.on_request("t", lambda request: request.value)
    at_b = b.listen("t", replies=True)
    until("both own keys", lambda: len(a.listeners("t")) == len(a.owners("", 2)) == 2)
    key_of = {a.owners(str(number))[0].id: str(number) for number in range(100)}
    assert a.request("t", 0, key=key_of[a.id], timeout=PATIENCE).member == a.id
    assert a.send("t", 1, key=key_of[b.id].encode()) == 1
    assert a.send("t", 2, key=key_of[a.id], no_self=True) == 1
    assert [next(at_b).value, next(at_b).value] == [1, 2]

    async def ask() -> None:
        asyncio.get_running_loop().call_soon(at_b.close)
        reply = await a.request_async("t", {"n": 3}, key=key_of[b.id], timeout=PATIENCE)
        assert (reply.member, reply.value) == (a.id, {"n": 3})

    asyncio.run(ask())
    for call in (a.send, a.request):
        with pytest.raises(ValueError, match="either to or key"):
            call("t", 0, to=a.id, key="")
        with pytest.raises(TypeError):
            call("t", 0, key=7)


@pytest.mark.parametrize("style", ["on_request", "on_request_async", "listen"])
def test_request_that_expires_within_a_batch_is_skipped(node: Node, style: str) -> None:
    seen: list[object] = []
    gate: queue.Queue[None] = queue.Queue()

    def handle(request: Change) -> None:
        seen.append(request.value)
        if request.value == "hold":
            gate.get(timeout=PATIENCE)
        elif request.value == "slow":
            time.sleep(0.2)

    async def main(pool: ThreadPoolExecutor) -> None:
        if style == "on_request":
            node.on_request("t", handle)
        elif style == "on_request_async":
            node.on_request_async("t", lambda it: asyncio.wrap_future(pool.submit(handle, it)))
        else:
            pool.submit(
                list,
                (
                    node.reply(it) if it.value == "fresh" else handle(it)
                    for it in node.listen("t", replies=True)
                ),
            )
        node.send("t", "hold")
        await asyncio.wrap_future(pool.submit(until, "the handler runs", lambda: seen))
        # The next two are taken as one batch.
        node.send("t", "slow")
        asyncio.get_running_loop().call_soon(gate.put, None)
        with suppress(errors.TimeoutError):
            await node.request_async("t", "expired", timeout=0.1)
        await node.request_async("t", "fresh", timeout=PATIENCE)

    with ThreadPoolExecutor() as threads, node:
        asyncio.run(main(threads))
    assert "slow" in seen
    assert "expired" not in seen


@linux_only
def test_requests_and_listeners_of_a_loop_share_a_descriptor() -> None:
    run(
        """
        import asyncio, gc, os, resource
        resource.setrlimit(resource.RLIMIT_NOFILE, (100, 100))
        node = Node(cluster="descriptors", bind="127.0.0.1:0")

        async def answer(listener):
            async with listener:
                request = await listener.__anext__()
                node.reply(request, request.value)

        async def main():
            servers = [answer(node.listen_async("t", replies=True)) for _ in range(300)]
            calls = [node.request_async("t", number, timeout=60) for number in range(300)]
            replies = (await asyncio.gather(*servers, *calls))[300:]
            assert [reply.value for reply in replies] == list(range(300))

        before = len(os.listdir("/proc/self/fd"))
        gc.disable()
        asyncio.run(main())
        assert len(os.listdir("/proc/self/fd")) <= before
        """
    )


CAPPED = """
    import ctypes, resource, sys
    # One arena (M_ARENA_MAX), because each further one reserves 64 MiB before the cap is set.
    assert ctypes.CDLL(None).mallopt(-8, 1) == 1
    node = Node(cluster=sys.argv[1], seeds=sys.argv[2], bind="127.0.0.1:0", log_level="off")
    messages = node.listen("t")
    node.wait_listening(60)
    with open("/proc/self/statm") as file:
        size = int(file.read().split()[0]) * resource.getpagesize() + (16 << 20)
    resource.setrlimit(resource.RLIMIT_AS, (size, size))
    ready = node.listen("capped")
    sys.stdin.read()
    assert next(messages).gap
    assert any(message.value == "last" for message in messages)
"""


@linux_only
def test_small_messages_under_a_memory_cap_cause_a_gap(open_node: Open) -> None:
    node = open_node()
    with program(CAPPED, node.setting("cluster"), node.address) as receiver:
        until("the receiver is capped", lambda: node.listeners("capped"))
        for value in [bytes(2000)] * 15_000 + ["last"]:
            node.send("t", value)
        node.wait_sent(PATIENCE)
        status, _, error = ending(receiver, "")
    assert status == 0, error
