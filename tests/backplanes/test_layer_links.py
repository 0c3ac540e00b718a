"""Channel layers on two hosts, with a broken or slow link between them."""

from __future__ import annotations

import asyncio
import os
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

import pytest
from clients import TIMEOUT
from cluster_gossip import _backplane
from cluster_gossip.channels import GossipChannelLayer
from lab import FAR, NEAR, isolate, second_host
from support.waiting import until
from test_channel_layer import ONE, TWO, assert_empty, run

LINKS = {"cluster": "links", "seal": "off"}


class Layers(NamedTuple):
    sender: GossipChannelLayer
    worker: GossipChannelLayer


@pytest.fixture
def layers() -> Iterator[Layers]:
    """The worker receives on the channel "jobs"."""
    with second_host() as far_host:
        sender = GossipChannelLayer(**LINKS, bind=f"{NEAR}:0", max_message_buffer=256 << 10)
        with sender.get_node() as node:
            worker = GossipChannelLayer(**LINKS, bind=f"{FAR}:0", seeds=node.address)
            with far_host.entered():
                worker_node = worker.get_node()
            with worker_node:
                worker_node.wait_synced(TIMEOUT)
                assert_empty(worker, "jobs")
                until("the worker is known", lambda: node.listeners("asgi:c:jobs"))
                yield Layers(sender, worker)


def test_named_channel_keeps_messages_during_an_outage(layers: Layers) -> None:
    run(layers.sender.group_add("workers", "jobs"))
    isolate().ip("link set eth0 down")
    until("the worker is dead", lambda: not layers.sender.get_node().listeners("asgi:c:jobs"))
    run(layers.sender.send("jobs", ONE))
    run(layers.sender.group_send("workers", TWO))
    isolate().ip("link set eth0 up")
    assert [run(layers.worker.receive("jobs")) for _ in range(2)] == [ONE, TWO]


@pytest.mark.parametrize("callers", ["tasks", "threads"])
def test_concurrent_sends_outlast_the_timeout_while_the_link_makes_progress(
    layers: Layers, callers: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    # The messages need at least eight seconds.
    monkeypatch.setattr(_backplane, "TIMEOUT", 4)
    isolate().limit_rate(2, burst_kb=16, queue_ms=100)
    sends = [layers.sender.send("jobs", {"n": n, "data": os.urandom(50_000)}) for n in range(40)]

    async def gather() -> None:
        await asyncio.gather(*sends)

    if callers == "tasks":
        run(gather())
    else:
        with ThreadPoolExecutor(len(sends)) as pool:
            list(pool.map(run, sends))
    assert sorted(run(layers.worker.receive("jobs"))["n"] for _ in sends) == list(range(40))


JOB = """
import asyncio, subprocess, sys, time
from cluster_gossip.channels import GossipChannelLayer

layer = GossipChannelLayer(cluster="links", seal="off", bind=sys.argv[1], seeds=sys.argv[2])
node = layer.get_node()
node.wait_synced()
subprocess.run(sys.argv[3:], check=True)
while node.listeners("asgi:c:jobs"):
    time.sleep(0.1)
asyncio.run(layer.send("jobs", {}))
"""


def test_job_that_exits_with_kept_messages_prints_a_warning(layers: Layers) -> None:
    command = [sys.executable, "-c", JOB, f"{NEAR}:0", layers.worker.get_node().address]
    command += [*isolate().prefix, "ip", "link", "set", "eth0", "down"]
    job = subprocess.run(command, capture_output=True, text=True, check=True, timeout=TIMEOUT)
    assert "kept during message_grace are dropped" in job.stderr
