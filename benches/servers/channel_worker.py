"""A worker for channel_layers.py: channel_worker.py pubsub|ordered INDEX [REDIS_ADDRESS]

The first argument selects the Redis layer. The worker prints its channel name, and then answers
each command with one line of times in nanoseconds.
"""

from __future__ import annotations

import asyncio
import os
import sys
import time
from typing import Any


def open_layer() -> Any:
    if len(sys.argv) > 3:
        from channels_redis import core, pubsub  # type: ignore

        hosts = [{"address": f"redis://{sys.argv[3]}"}]
        if sys.argv[1] == "ordered":
            # The default capacity would drop most of a burst.
            return core.RedisChannelLayer(hosts=hosts, capacity=100_000)
        return pubsub.RedisPubSubChannelLayer(hosts=hosts)
    from cluster_gossip.channels import GossipChannelLayer

    return GossipChannelLayer(cluster="bench")


async def send(layer: Any, group: str, count: int, size: int, gap_ms: int) -> list[int]:
    times = []
    for number in range(count):
        # Random bytes, so that compression gives no advantage.
        message = {"type": "chat.message", "number": number, "data": os.urandom(size)}
        times.append(time.monotonic_ns())
        await layer.group_send(group, message)
        if gap_ms:
            await asyncio.sleep(gap_ms / 1000)
    return times


async def receive(layer: Any, channel: str, count: int) -> list[int]:
    times = []
    for number in range(count):
        message = await layer.receive(channel)
        times.append(time.monotonic_ns())
        if message["number"] != number:
            sys.exit(f"expected message {number}, got {message['number']}")
    return times


async def join(layer: Any, channel: str, count: int) -> list[int]:
    """Returns the duration of each join."""
    durations = []
    for number in range(count):
        start = time.monotonic_ns()
        await layer.group_add(f"new-{number}", channel)
        durations.append(time.monotonic_ns() - start)
    return durations


async def main() -> None:
    layer, index = open_layer(), int(sys.argv[2])
    channel = await layer.new_channel()
    if index:
        await layer.group_add("all", channel)
        await layer.group_add(f"worker-{index}", channel)
    print(channel, flush=True)
    while line := await asyncio.to_thread(sys.stdin.readline):
        command, *words = line.split()
        times = []
        if command == "send":
            times = await send(layer, words[0], *map(int, words[1:]))
        elif command == "join":
            times = await join(layer, channel, int(words[0]))
        elif command == "expect":
            receiving = asyncio.create_task(receive(layer, channel, int(words[0])))
        elif command == "arrivals":
            times = await receiving
        print(" ".join(map(str, times)), flush=True)


asyncio.run(main())
