"""Appends a report to a file every second, on only one replica. See README.md."""

import asyncio
import sys
from contextlib import suppress

import cluster_gossip


def append(line: str) -> None:
    with open(sys.argv[1], "a", encoding="utf-8") as file:
        file.write(line)


async def report(run: cluster_gossip.Run) -> None:
    since, slot = int(run.since.timestamp()), int(run.slot.timestamp())
    await asyncio.to_thread(append, f"report from {since} to {slot} in term {run.term}\n")


async def main() -> None:
    # At Ctrl-C or SIGTERM, the node waits for a running report, and leaves.
    async with cluster_gossip.join("default") as node:
        node.schedule("reports", "1s", report)
        await asyncio.Event().wait()


with suppress(KeyboardInterrupt):
    asyncio.run(main())
