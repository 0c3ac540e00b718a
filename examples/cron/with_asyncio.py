"""Appends a report to a file every second, on only one replica. See README.md."""

import asyncio
import sys
from contextlib import suppress

import cluster_gossip


def append(line: str) -> None:
    with open(sys.argv[1], "a", encoding="utf-8") as file:
        file.write(line)


async def main() -> None:
    async def report(run: cluster_gossip.Run) -> None:
        if not node.shared_value("reports/paused", default=False):
            await asyncio.to_thread(append, f"report in term {run.term}\n")

    # At Ctrl-C or SIGTERM, the node waits for a running report, and leaves.
    async with cluster_gossip.join("default") as node:
        node.schedule("reports", "1s", report)
        await asyncio.Event().wait()


with suppress(KeyboardInterrupt):
    asyncio.run(main())
