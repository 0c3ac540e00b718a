"""Direct messages and requests."""

from __future__ import annotations

import asyncio
import queue
import sys
from itertools import islice

import pytest
from cluster_gossip import Any, Change, Node, ReplyStatus, errors
from conftest import PATIENCE, Open, run, until

MEBIBYTE = bytes(1 << 20)


def announce(*nodes: Node) -> None:
    """`wait_listening` skips a late peer, which any peer can be on a busy machine."""
    for node in nodes:
        node.wait_listening(PATIENCE)
    until("all know the listeners", lambda: len({str(n.listeners("t")) for n in nodes}) == 1)


def test_values_arrive_in_order_with_their_types(pair: list[Node]) -> None:
    a, b = pair
    values = [b"", b"\0", "grüße", True, -1, 0.5, {"a": [1]}, Any("example/T", b"x"), MEBIBYTE]
    with b.listen("t") as messages:
        announce(a, b)
        assert a.listeners("t") == [b.id]
        assert [a.send("t", value) for value in values] == [1] * len(values)
        a.wait_sent(PATIENCE)
        got = list(islice(messages, len(values)))
    assert [(type(m.value), m.value) for m in got] == [(type(v), v) for v in values]
    assert {(m.member, m.key, m.gap, m.seq) for m in got} == {(a.id, "t", False, 0)}
    until("the listener is gone", lambda: a.send("t", 1) == 0)


def test_listener_within_its_grace_gets_the_messages_of_an_outage(open_node: Open) -> None:
    a = open_node(profile="local", message_grace="10m")
    b = open_node(a, profile="local", message_grace="10m")
    with b.listen("t") as messages:
        announce(a, b)
        a.reconfigure(test_cut=b.address)
        b.reconfigure(test_cut=a.address)
        until("the listener is dead", lambda: not a.listeners("t"))
        assert a.listeners_with_grace("t") == [b.id]
        assert a.send("t", "kept", to=b.id) == 0
        a.wait_delivered(PATIENCE)
        asyncio.run(a.wait_delivered_async(PATIENCE))
        for node in (a, b):
            node.reconfigure(test_cut="")
        until("the message has arrived", lambda: b.metrics()["direct_messages_received"])
        assert next(message.value for message in messages if not message.gap) == "kept"


def test_options_select_the_receivers(pair: list[Node]) -> None:
    a, b = pair
    at_b: queue.Queue[Change] = queue.Queue()
    own, foreign = a.listen("t"), a.listen("t", no_self=True)
    b.on_message("t", at_b.put)
    announce(a, b)
    assert a.send("t", "named", to=b.id) == a.send("t", "others", no_self=True) == 1
    assert a.send("t", "all") == 2
    assert [at_b.get(timeout=PATIENCE).value for _ in range(3)] == ["named", "others", "all"]
    assert next(own).value == "all"
    assert a.send("t", "any", any_one=True) == 1
    b.send("t", "from b")
    assert next(foreign).value == "from b"


def test_slow_listener_gets_a_gap_and_the_newest_messages(open_node: Open) -> None:
    a = open_node()
    b = open_node(a, max_message_buffer="8MiB")
    messages = b.listen("t")
    announce(a, b)
    for value in [MEBIBYTE] * 9 + ["last"]:
        a.send("t", value)
    a.wait_sent(PATIENCE)
    gap = next(messages)
    assert (gap.gap, gap.member, gap.value) == (True, a.id, None)
    assert any(message.value == "last" for message in messages)


def test_refused_calls_send_nothing(open_node: Open) -> None:
    node = open_node()
    messages = node.listen("t")
    announce(node)
    with pytest.raises(errors.ValueTooLargeError):
        node.send("t", MEBIBYTE * 5)
    with pytest.raises(errors.NotFoundError, match="nobody"):
        node.send("t", 1, to="nobody")
    with pytest.raises(errors.NotFoundError):
        node.request("t", 1)
    with pytest.raises(errors.InvalidArgumentError):
        node.request("t", 1, timeout=61)
    with pytest.raises(errors.InvalidKeyError):
        node.listen("")
    with pytest.raises(errors.NotReadyError):
        open_node(node, cluster="another").send("t", 1)
    node.send("t", "first")
    assert next(messages).value == "first"


def test_failing_handler_fails_only_its_request(pair: list[Node], caplog) -> None:
    a, b = pair
    results = {"ok": 7, "none": None, "huge": MEBIBYTE * 5, "set": {1}}
    b.on_request("t", lambda request: results[request.value])
    announce(a, b)
    for name, reason in ("missing", "KeyError"), ("huge", "TooLarge"), ("set", "TypeError"):
        with pytest.raises(errors.RequestFailedError, match=reason):
            a.request("t", name, timeout=PATIENCE)
    a.send("t", "ok")
    assert a.request("t", "none", timeout=PATIENCE).value == b""
    reply = a.request("t", "ok", to=b.id, timeout=PATIENCE)
    assert (reply.member, reply.value) == (b.id, 7)
    assert len(caplog.records) == 3


def test_wrong_arguments_name_the_remedy(node: Node) -> None:
    for method, arguments, options, text in [
        ("request", ("t", 1), {"timeout": None}, "up to 60 seconds, not None"),
        ("request_all", ("t", 1), {"timeout": None}, "up to 60 seconds, not None"),
        ("listeners", (None,), {}, "the topic must be str or bytes"),
        ("on_request", ("t", asyncio.sleep), {}, "use on_request_async"),
        ("on_message", ("t", asyncio.sleep), {}, "use listen_async"),
        ("on_request_async", ("t", 3), {}, "must be an async function, not int"),
    ]:
        with pytest.raises(TypeError, match=text):
            getattr(node, method)(*arguments, **options)
    assert node.listeners("t") == []


def test_interrupted_handler_fails_its_request(node: Node) -> None:
    async def main() -> None:
        async def handle(_: Change) -> None:
            server.cancel()
            await asyncio.Event().wait()

        server = node.on_request_async("cancel", handle)
        with pytest.raises(errors.RequestFailedError, match="CancelledError"):
            await node.request_async("cancel", 1, timeout=PATIENCE)
        assert server.cancelled()

    node.on_request("t", lambda _: sys.exit(1))
    announce(node)
    with pytest.raises(errors.RequestFailedError, match="SystemExit"):
        node.request("t", 1, timeout=PATIENCE)
    asyncio.run(main())


def test_silent_listener_is_named(pair: list[Node]) -> None:
    a, b = pair
    with b.listen("t", replies=True):
        announce(a, b)
        with pytest.raises(TimeoutError, match=b.id):
            a.request("t", 1, timeout=0.02)
        (reply,) = a.request_all("t", 1, timeout=0.02)
    assert reply[:3] == (b.id, ReplyStatus.SILENT, None)


def test_cancelled_handler_fails_only_its_own_request(pair: list[Node]) -> None:
    a, b = pair

    async def handle(request: Change) -> str:
        if request.value == "cancel":
            raise asyncio.CancelledError
        return "done"

    async def main() -> None:
        server = a.on_request_async("t", handle)
        announce(a, b)
        [reply] = await b.request_all_async("t", "cancel", timeout=PATIENCE)
        assert reply.status == ReplyStatus.FAILED
        assert (await b.request_async("t", "run", timeout=PATIENCE)).value == "done"
        server.cancel()

    asyncio.run(main())


def test_asyncio_requests_and_cancellation(pair: list[Node]) -> None:
    a, b = pair

    async def double(request: Change) -> int:
        return 2 * request.as_type(int)

    async def main() -> None:
        server, requests = a.on_request_async("t", double), b.listen_async("t", replies=True)
        announce(a, b)
        calls = [b.request_async("t", n, no_self=True, timeout=PATIENCE) for n in range(50)]
        assert [reply.value for reply in await asyncio.gather(*calls)] == list(range(0, 100, 2))

        everyone = asyncio.ensure_future(a.request_all_async("t", 4, timeout=PATIENCE))
        request = await requests.__anext__()
        assert b.reply_error(request, "pg://app:hunter2@db is busy")
        assert not b.reply(request, 1)
        assert set(await everyone) == {
            (a.id, ReplyStatus.OK, 8, ""),
            (b.id, ReplyStatus.FAILED, None, "pg://***@db is busy"),
        }
        await a.wait_sent_async(PATIENCE)

        never_started = a.on_request_async("t", double)
        server.cancel()
        never_started.cancel()
        await asyncio.wait([server, never_started])
        assert a.listeners("t") == [b.id]

    asyncio.run(main())


def test_sender_that_exits_at_once_loses_nothing(node: Node) -> None:
    messages = node.listen("t")
    code = """
        node = Node(cluster=sys.argv[1], seeds=sys.argv[2], bind="127.0.0.1:0", leave_timeout=60)
        node.wait_synced()
        for number in range(1000):
            node.send("t", number)
    """
    run(code, node.setting("cluster"), node.address)
    node.send("t", "end")
    assert list(iter(lambda: next(messages).value, "end")) == list(range(1000))


def test_listener_gets_the_messages_that_follow_the_call(pair: list[Node]) -> None:
    a, b = pair
    for node in pair:
        node.wait_synced(PATIENCE)
    for number in range(20):
        with b.listen(f"result/{number}") as messages:
            receivers = a.send(f"result/{number}", "done")
            # Only a peer that is late is skipped, and it then reports a gap.
            assert next(iter(messages)).gap or receivers == 1


def test_listener_on_an_event_loop_gets_the_message_or_a_gap(pair: list[Node]) -> None:
    a, b = pair
    for node in pair:
        node.wait_synced(PATIENCE)

    async def main() -> None:
        for number in range(20):
            async with b.listen_async(f"result/{number}") as messages:
                receivers = a.send(f"result/{number}", "done")
                assert (await messages.__anext__()).gap or receivers == 1

    asyncio.run(main())
