"""Uses each kind of message of the channel layer: channels_peer.py serve | drive CHANNEL

`serve` prints the name of its channel, and echoes what that channel and the channel "jobs" receive.
`drive` checks those echoes from a second process, and exits.
"""

import asyncio
import sys

from cluster_gossip.channels import GossipChannelLayer

layer = GossipChannelLayer()


async def echo(channel):
    while True:
        message = await layer.receive(channel)
        await layer.send(message["reply"], message)


async def serve():
    channel = await layer.new_channel()
    echoes = asyncio.gather(echo(channel), echo("jobs"))
    await asyncio.sleep(0)
    await layer.get_node().wait_listening_async()
    print(channel, flush=True)
    await echoes


async def drive(remote):
    own = await layer.new_channel()

    def message(text):
        return {"type": "echo", "reply": own, "text": text, "data": b"\0\xff"}

    for channel in (remote, "jobs"):
        await layer.send(channel, message(channel))
        assert await layer.receive(own) == message(channel)
    await layer.group_add("room", remote)
    await layer.group_send("room", message("joined"))
    assert await layer.receive(own) == message("joined")
    await layer.group_discard("room", remote)
    await layer.group_send("room", message("left"))
    await layer.send(remote, message("last"))
    assert await layer.receive(own) == message("last")


asyncio.run({"serve": serve, "drive": drive}[sys.argv[1]](*sys.argv[2:]))
