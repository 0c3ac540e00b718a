"""The test application (see adapters.py) on python-socketio and uvicorn."""

import asyncio
import os
import socket
import sys

import socketio
from cluster_gossip.socketio import AsyncGossipManager

server = socketio.AsyncServer(
    async_mode="asgi",
    client_manager=AsyncGossipManager(
        ordered=True, on_gap=lambda: server.emit("said", "gap", ignore_queue=True)
    ),
)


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
async def identify(sid: str) -> None:
    await server.emit("said", sid, to=sid)


@server.event
async def add(sid: str, room: str, other: str) -> None:
    await server.enter_room(other, room)


@server.event
async def remove(sid: str, room: str, other: str) -> None:
    await server.leave_room(other, room)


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


async def fail() -> None:
    manager = AsyncGossipManager(write_only=True)
    for number in range(100):
        await manager.emit("said", f"{number} {os.urandom(50_000).hex()}")
    raise RuntimeError("the job has failed")


if sys.argv[1] == "publish":
    asyncio.run(publish(sys.argv[2], int(sys.argv[3])))
elif sys.argv[1] == "fail":
    asyncio.run(fail())
else:
    import uvicorn

    listener = socket.create_server(("127.0.0.1", 0))
    print(listener.getsockname()[1], flush=True)
    uvicorn.Server(uvicorn.Config(socketio.ASGIApp(server), log_level="warning")).run([listener])
