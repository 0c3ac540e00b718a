"""The test application (see adapters.py) on Django Channels and uvicorn."""

from __future__ import annotations

import socket
import sys
from typing import Any

from asgiref.sync import async_to_sync
from channels.generic.websocket import AsyncJsonWebsocketConsumer
from channels.layers import get_channel_layer
from django.conf import settings

settings.configure(
    CHANNEL_LAYERS={"default": {"BACKEND": "cluster_gossip.channels.GossipChannelLayer"}}
)


class Chat(AsyncJsonWebsocketConsumer):
    groups = ("all",)

    async def receive_json(self, content: list[str]) -> None:
        event, room, *text = content
        if event == "join":
            await self.channel_layer.group_add(room, self.channel_name)
        else:
            await self.channel_layer.group_send(room, {"type": "said", "text": text[0]})
        await self.send_json(["ack"])

    async def said(self, message: dict[str, Any]) -> None:
        await self.send_json(["said", message["text"]])


if sys.argv[1] == "publish":
    send = async_to_sync(get_channel_layer().group_send)
    for number in range(int(sys.argv[3])):
        send(sys.argv[2], {"type": "said", "text": str(number)})
else:
    import uvicorn

    listener = socket.create_server(("127.0.0.1", 0))
    print(listener.getsockname()[1], flush=True)
    config = uvicorn.Config(Chat.as_asgi(), lifespan="off", log_level="warning")
    uvicorn.Server(config).run([listener])
