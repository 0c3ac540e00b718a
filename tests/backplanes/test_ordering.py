"""By default, a send that has returned precedes the later sends of every worker."""

from __future__ import annotations

import asyncio
import os
from concurrent.futures import ThreadPoolExecutor

import pytest
import socketio
from clients import TIMEOUT
from cluster_gossip import Node
from cluster_gossip.channels import GossipChannelLayer
from cluster_gossip.socketio import AsyncGossipManager, GossipManager
from harness import Service
from lab import isolate
from test_outages import NAMES, Site


@pytest.mark.parametrize("service", NAMES, indirect=True)
def test_small_message_does_not_overtake_a_large_message(service: Service) -> None:
    site = Site(service)
    isolate().limit_rate(20, burst_kb=16, queue_ms=100)
    for _ in range(10):
        site.near.call("say", "all", f"result {os.urandom(50_000).hex()}")
        site.far.call("say", "all", "done")
        for client in (site.near, site.far):
            assert [text.split()[0] for text in client.take(2)] == ["result", "done"]


@pytest.fixture
def nodes():
    settings = {"cluster": "ordering", "bind": "127.0.0.1:0"}
    with Node(**settings) as first, Node(**settings, seeds=first.address) as second:
        first.wait_for_members(2, TIMEOUT)
        yield first, second


def test_busy_layer_delivers_received_messages_before_its_own(nodes) -> None:
    layer, other = (GossipChannelLayer(node=node) for node in nodes)

    async def scenario():
        channel = await layer.new_channel()
        await layer.group_add("room", channel)
        for number in range(20):
            receiving = asyncio.create_task(layer.receive(channel))
            await asyncio.sleep(0)
            # Blocks the event loop that would read the message.
            with ThreadPoolExecutor(1) as pool:
                pool.submit(asyncio.run, other.group_send("room", {"result": number})).result()
            await layer.group_send("room", {"done": number})
            assert await receiving == {"result": number}
            assert await layer.receive(channel) == {"done": number}

    asyncio.run(asyncio.wait_for(scenario(), TIMEOUT))


def test_busy_manager_delivers_received_events_before_its_own(nodes) -> None:
    manager = AsyncGossipManager(node=nodes[0])
    other = GossipManager(node=nodes[1], write_only=True)
    server = socketio.AsyncServer(async_mode="asgi", client_manager=manager)
    packets = []

    async def record(sid, packet):
        packets.append(packet.data)

    async def scenario():
        await manager.connect("transport", "/")
        other.emit("n", 0)
        await asyncio.gather(*(manager.emit("n", number) for number in range(1, 50)))

    server.eio.send_packet = record
    asyncio.run(asyncio.wait_for(scenario(), TIMEOUT))
    assert packets == [f'2["n",{number}]' for number in range(50)]
