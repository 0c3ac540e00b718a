"""The test application (see adapters.py) on Django Channels and uvicorn."""

from __future__ import annotations

import os
import socket
import sys
from typing import Any

from asgiref.sync import async_to_sync
from channels.generic.websocket import AsyncJsonWebsocketConsumer
from channels.layers import get_channel_layer
from cluster_gossip import backplanes
from django.conf import settings

# Jobs do not wait for their messages, so that their exit has to deliver them.
CONFIG = {"ordered": sys.argv[1] == "serve", "gap_message": {"type": "said", "text": "gap"}}
settings.configure(
    CHANNEL_LAYERS={
        "default": {"BACKEND": "cluster_gossip.channels.GossipChannelLayer", "CONFIG": CONFIG}
    }
)


class Chat(AsyncJsonWebsocketConsumer):
    groups = ("all",)

    async def receive_json(self, content: list[str]) -> None:
        event, *arguments = content
        if event == "identify":
            await self.said({"text": self.channel_name})
        elif event == "flush":
            await self.said({"text": await backplanes.wait_sent_async()})
        elif event == "join":
            await self.channel_layer.group_add(arguments[0], self.channel_name)
        elif event == "add":
            await self.channel_layer.group_add(*arguments)
        elif event == "remove":
            await self.channel_layer.group_discard(*arguments)
        else:
            message = {"type": "said", "text": arguments[1]}
            await self.channel_layer.group_send(arguments[0], message)
        await self.send_json(["ack"])

    async def said(self, message: dict[str, Any]) -> None:
        await self.send_json(["said", message["text"]])


if sys.argv[1] == "publish":
    send = async_to_sync(get_channel_layer().group_send)
    for number in range(int(sys.argv[3])):
        send(sys.argv[2], {"type": "said", "text": str(number)})
elif sys.argv[1] == "fail":
    send = async_to_sync(get_channel_layer().group_send)
    for number in range(100):
        send("all", {"type": "said", "text": f"{number} {os.urandom(50_000).hex()}"})
    raise RuntimeError("the job has failed")
else:
    import uvicorn

    listener = socket.create_server(("127.0.0.1", 0))
    print(listener.getsockname()[1], flush=True)
    config = uvicorn.Config(Chat.as_asgi(), lifespan="off", log_level="warning")
    uvicorn.Server(config).run([listener])
