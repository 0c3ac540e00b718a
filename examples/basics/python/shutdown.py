"""Saves orders to a file, and finishes the accepted orders before it exits."""

import asyncio
import signal
import sys
from pathlib import Path
from typing import TextIO

from cluster_gossip import Change, join


async def serve(file: TextIO) -> None:
    async def save(request: Change) -> str:
        order = request.as_type(str)
        print("saving", order, flush=True)
        await asyncio.sleep(0.2)  # simulates slow work
        print(order, file=file, flush=True)
        return "saved"

    stopping = asyncio.Event()
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        if signal.getsignal(number) != signal.SIG_IGN:  # SIGHUP is ignored under nohup
            asyncio.get_running_loop().add_signal_handler(number, stopping.set)

    async with join("default") as node:
        node.on_request_async("orders", save)
        print("ready", flush=True)
        await stopping.wait()


# The node closes first, because it waits for the handler, which still needs the file.
with Path(sys.argv[1]).open("a", encoding="utf-8") as orders:
    asyncio.run(serve(orders))
print("stopped")
