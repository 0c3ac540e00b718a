"""The channel layer API across nodes. Each layer stands for one worker."""

from __future__ import annotations

import asyncio
import multiprocessing
import os
import re
import socket
import subprocess
import time
from collections.abc import Callable, Coroutine, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest
from channels.exceptions import ChannelFull, MessageTooLarge
from clients import TIMEOUT
from cluster_gossip import _backplane, _channel_router
from cluster_gossip.channels import GossipChannelLayer
from django.utils.module_loading import import_string
from support.waiting import until

ROOT = Path(__file__).resolve().parents[2]
NewLayer = Callable[..., GossipChannelLayer]
ONE, TWO = {"type": "one"}, {"type": "two"}


def run(call: Coroutine[Any, Any, Any], timeout: float = TIMEOUT) -> Any:
    """Uses a new event loop for each call, as async_to_sync does."""
    return asyncio.run(asyncio.wait_for(call, timeout))


def assert_empty(layer: GossipChannelLayer, channel: str) -> None:
    with pytest.raises(asyncio.TimeoutError):
        run(layer.receive(channel), 0.05)


@pytest.fixture
def new_layer() -> Iterator[NewLayer]:
    nodes = []

    def create(**options: Any) -> GossipChannelLayer:
        seeds = [node.address for node in nodes]
        layer = GossipChannelLayer(cluster="layers", bind="127.0.0.1:0", seeds=seeds, **options)
        nodes.append(layer.get_node())
        return layer

    yield create
    for node in nodes:
        node.close()


def test_channel_and_group_messages_keep_their_order_and_types(new_layer: NewLayer) -> None:
    a, b = new_layer(), new_layer()
    channel = run(a.new_channel())
    run(a.group_add("room", channel))
    messages = [{"n": n, "data": [b"\xff", "é", None, 1.5, {1: True}]} for n in range(200)]
    for message in messages:
        run(b.send(channel, message) if message["n"] % 2 else b.group_send("room", message))
    assert [run(a.receive(channel)) for _ in messages] == messages


def test_another_worker_can_change_the_groups_of_a_channel(new_layer: NewLayer) -> None:
    a, b, c = new_layer(), new_layer(), new_layer()
    channel = run(a.new_channel())
    run(b.group_add("room", channel))
    b.get_node().close()
    run(c.group_send("room", ONE))
    assert run(a.receive(channel)) == ONE
    run(c.group_discard("room", channel))
    run(c.group_send("room", ONE))
    run(c.send(channel, TWO))
    assert run(a.receive(channel)) == TWO
    run(c.group_add("room", "specific.exited!channel"))


def test_named_channel_delivers_each_message_to_one_worker(new_layer: NewLayer) -> None:
    sender, *workers = new_layer(), new_layer(), new_layer()
    for worker in workers:
        assert_empty(worker, "jobs")
        worker.get_node().wait_listening(TIMEOUT)
    run(sender.group_add("room", "jobs"))
    for n in range(10):
        run(sender.send("jobs", {"n": n}) if n < 5 else sender.group_send("room", {"n": n}))
    received = [run(worker.receive("jobs"))["n"] for worker in workers * 5]
    assert sorted(received) == list(range(10))


def test_group_reaches_a_named_channel_after_the_event_loop_has_ended(new_layer: NewLayer) -> None:
    owner, worker = new_layer(), new_layer()
    assert_empty(owner, run(owner.new_channel()))
    run(owner.group_add("room", "jobs"))
    assert_empty(worker, "jobs")
    worker.get_node().wait_listening(TIMEOUT)
    run(worker.group_send("room", ONE))
    assert run(worker.receive("jobs")) == ONE


@pytest.mark.parametrize("has_descriptor", [True, False])
def test_event_loops_on_several_threads_receive_concurrently(
    new_layer: NewLayer, monkeypatch: pytest.MonkeyPatch, has_descriptor: bool
) -> None:
    if not has_descriptor:  # as on macOS and Windows
        monkeypatch.setattr("cluster_gossip._native.Queue.fd", lambda queue: None)
    a, b = new_layer(), new_layer()
    channels = [run(a.new_channel()) for _ in range(3)]
    for channel in channels:
        run(a.group_add("room", channel))

    async def receive(channel: str) -> list[int]:
        return [(await a.receive(channel))["n"] for _ in range(300)]

    with ThreadPoolExecutor(3) as pool:
        received = pool.map(run, map(receive, channels))
        for n in range(300):
            run(b.group_send("room", {"n": n}))
        assert list(received) == [list(range(300))] * 3


def test_full_channel(new_layer: NewLayer, caplog: pytest.LogCaptureFixture) -> None:
    a, b = new_layer(channel_capacity={"tiny.*": 1}), new_layer()
    channel = run(a.new_channel("tiny"))
    run(a.send(channel, ONE))
    with pytest.raises(ChannelFull):
        run(a.send(channel, TWO))
    run(b.send(channel, TWO))
    until("the drop is logged", lambda: "over capacity" in caplog.text)
    assert run(a.receive(channel)) == ONE
    assert_empty(a, channel)


def test_consumer_gets_one_gap_in_place_of_dropped_or_expired_messages(new_layer: NewLayer) -> None:
    gap = {"type": "gap"}
    layer = new_layer(capacity=1, gap_message=gap)
    channel = run(layer.new_channel())
    run(layer.group_add("room", channel))
    for message in (ONE, TWO, TWO):
        run(layer.group_send("room", message))
    assert [run(layer.receive(channel)) for _ in range(2)] == [ONE, gap]
    assert_empty(layer, channel)

    hasty = new_layer(expiry=0.01, gap_message=gap)
    channel = run(hasty.new_channel())
    run(hasty.group_add("other", channel))
    run(hasty.group_send("other", ONE))
    time.sleep(0.02)
    assert run(hasty.receive(channel)) == gap


def test_advised_test_setting_reaches_the_process_of_a_live_server() -> None:
    guide = (ROOT / "docs/backplanes.md").read_text("utf-8")
    name, value = re.search(r'In your test settings, \w+ `"(\w+)": "(.+?)"`', guide).groups()
    layer = GossipChannelLayer(**{"cluster": "chat", name: value})
    with layer.get_node():
        channel = run(layer.new_channel())
        fork = multiprocessing.get_context("fork")
        child = fork.Process(target=lambda: run(layer.send(channel, ONE)))
        child.start()
        child.join(TIMEOUT)
        assert run(layer.receive(channel)) == ONE


def test_burst_larger_than_the_send_buffer_arrives_in_order(new_layer: NewLayer) -> None:
    a, b = new_layer(), new_layer(max_message_buffer="8MiB")
    channel, blob = run(a.new_channel()), os.urandom(1 << 20)

    async def burst() -> None:
        await asyncio.gather(*(b.send(channel, {"n": n, "x": blob * (n % 2)}) for n in range(60)))

    run(burst())
    assert [run(a.receive(channel))["n"] for _ in range(60)] == list(range(60))
    with pytest.raises(MessageTooLarge):
        run(b.send(channel, {"x": blob * 5}))


def test_malformed_body_is_skipped(new_layer: NewLayer, caplog: pytest.LogCaptureFixture) -> None:
    a, b = new_layer(), new_layer()
    channel = run(a.new_channel())
    b.serialize = lambda message: b"\xc1"
    run(b.send(channel, ONE))
    del b.serialize
    run(b.send(channel, TWO))
    assert run(a.receive(channel)) == TWO
    assert "malformed" in caplog.text


def test_only_abandoned_channels_leave_their_groups(
    new_layer: NewLayer, monkeypatch: pytest.MonkeyPatch
) -> None:
    layer = new_layer()
    ended, busy = run(layer.new_channel()), run(layer.new_channel())
    run(layer.group_add("ended", ended))
    run(layer.group_add("busy", busy))
    assert_empty(layer, ended)
    monkeypatch.setattr(_channel_router, "READER_TIMEOUT", 0)
    run(layer.group_send("busy", ONE))
    assert run(layer.receive(busy)) == ONE
    until("the listener has ended", lambda: not layer.get_node().listeners("asgi:g:ended"))


def test_messages_and_memberships_expire(new_layer: NewLayer) -> None:
    layer = new_layer(expiry=0.05, group_expiry=0.05)
    channel = run(layer.new_channel())
    run(layer.group_add("room", channel))
    run(layer.send(channel, ONE))
    time.sleep(0.1)
    run(layer.group_send("room", TWO))
    assert_empty(layer, channel)


def test_forked_child_opens_its_own_node(new_layer: NewLayer) -> None:
    _, layer = new_layer(), new_layer()
    channel = run(layer.new_channel())
    child = multiprocessing.get_context("fork").Process(
        target=lambda: run(layer.send(channel, ONE))
    )
    child.start()
    child.join(TIMEOUT)
    assert run(layer.receive(channel)) == ONE


def test_send_fails_if_no_seed_responds(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(_backplane, "TIMEOUT", 0.1)
    with socket.socket(type=socket.SOCK_DGRAM) as silent:
        silent.bind(("127.0.0.1", 0))
        seed = f"127.0.0.1:{silent.getsockname()[1]}"
        layer = GossipChannelLayer(cluster="alone", bind="127.0.0.1:0", seeds=seed)
        with layer.get_node(), pytest.raises(TimeoutError, match="not synced"):
            run(layer.group_send("room", ONE))


@pytest.mark.parametrize(
    ("options", "text"),
    [
        ({}, "cluster name is missing"),
        ({"cluster": "chat", "ordered": "no"}, "ordered must be True or False, got 'no'"),
        ({"cluster": "chat", "gap_message": "gap"}, "gap_message must be a dictionary"),
        ({"cluster": "chat", "hosts": []}, "unknown option hosts"),
        ({"cluster": "chat", "capacity": "10"}, "'capacity' must be a positive number, got '10'"),
    ],
)
def test_invalid_options_are_explained(options: dict[str, Any], text: str) -> None:
    with pytest.raises((TypeError, ValueError), match=text):
        GossipChannelLayer(**options)


def test_python_examples_of_the_guide_run() -> None:
    guide = (ROOT / "docs/backplanes.md").read_text("utf-8")
    names: dict[str, Any] = {"SECRET_KEY": "3k9Zq0v7Hh2Lr5Tn8Wc1Yb4Md6Pf0Sg3"}
    *servers, job = re.findall(r"^```python\n(.*?)^```", guide, re.MULTILINE | re.DOTALL)
    exec("".join(servers), names)  # noqa: S102
    config = names["CHANNEL_LAYERS"]["default"]
    layer = import_string(config["BACKEND"])(**config["CONFIG"])
    with layer.get_node() as node:
        assert names["sio"].manager.get_node() is node
        assert node.setting("seal") == "require"
        exec(job, names)  # noqa: S102
        names["emitter"].get_node().leave()
        names["emitter"].get_node().close()


@pytest.mark.parametrize("script", ["channel_layers.py", "ordered_channels.py"])
def test_benchmark_prints_every_row(script: str) -> None:
    library = Path(os.environ["CLUSTER_GOSSIP_LIBRARY"]).parent
    options = ["--workers=3", "--messages=20", "--rounds=1", f"--library={library}"]
    table = subprocess.check_output([ROOT / "benches/servers" / script, *options])
    assert table.count(b") |\n") == 7
