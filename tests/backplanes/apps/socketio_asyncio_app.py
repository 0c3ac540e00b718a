"""The test application (see adapters.py) on python-socketio and uvicorn."""

import asyncio
import socket
import sys

import socketio
from cluster_gossip.socketio import AsyncGossipManager

server = socketio.AsyncServer(async_mode="asgi", client_manager=AsyncGossipManager())


@server.event
async def connect(sid: str, environ: object) -> None:
    await server.enter_room(sid, "all")


@server.event
async def join(sid: str, room: str) -> None:
    await server.enter_room(sid, room)


@server.event
async def say(sid: str, room: str, text: str) -> None:
    await server.emit("said", text, to=room)


@server.event
async def ask(sid: str, other: str, data: object) -> object:
    return await server.call("question", data, to=other)


@server.event
async def kick(sid: str, other: str) -> None:
    await server.disconnect(other)


async def publish(room: str, count: int) -> None:
    manager = AsyncGossipManager(write_only=True)
    # All of these tasks start before the node is synced, and must keep their order.
    await asyncio.gather(*(manager.emit("said", str(n), room=room) for n in range(count)))


if sys.argv[1] == "publish":
    asyncio.run(publish(sys.argv[2], int(sys.argv[3])))
else:
    import uvicorn

    listener = socket.create_server(("127.0.0.1", 0))
    print(listener.getsockname()[1], flush=True)
    uvicorn.Server(uvicorn.Config(socketio.ASGIApp(server), log_level="warning")).run([listener])
