"""Checks the installed Python adapters: each delivers a message from one node to another."""

import asyncio

import socketio  # type: ignore
from cluster_gossip import Node
from cluster_gossip.channels import GossipChannelLayer
from cluster_gossip.socketio import AsyncGossipManager, GossipManager


async def check(first: Node, second: Node) -> None:
    layer = GossipChannelLayer(node=first)
    channel = await layer.new_channel()
    await layer.group_add("room", channel)
    manager = AsyncGossipManager(node=first)
    server = socketio.AsyncServer(async_mode="asgi", client_manager=manager)
    sid = await manager.connect("transport", "/")

    await GossipChannelLayer(node=second).group_send("room", {"type": "hello"})
    assert await layer.receive(channel) == {"type": "hello"}
    GossipManager(node=second, write_only=True).enter_room(sid, "/", "room")
    while "room" not in server.rooms(sid):
        await asyncio.sleep(0.01)


with Node(bind="127.0.0.1:0") as a, Node(bind="127.0.0.1:0", seeds=a.address) as b:
    b.wait_synced(60)
    asyncio.run(asyncio.wait_for(check(a, b), 60))
