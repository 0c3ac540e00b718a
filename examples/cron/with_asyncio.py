"""Appends a report to a file every second, on only one replica. See README.md."""

import asyncio
import signal
import sys
import time
from pathlib import Path

from cluster_gossip import Lead, Node, leave_on_signals

INTERVAL = 1  # seconds


def report(path: Path, term: int) -> None:
    with path.open("a", encoding="utf-8") as file:
        file.write(f"report in term {term}\n")


async def schedule(node: Node, lead: Lead, path: Path) -> None:
    while True:  # until the end of the term cancels this task
        # Follows the wall clock, so that a new leader keeps the schedule.
        await asyncio.sleep(INTERVAL - time.time() % INTERVAL)
        if not node.shared_value("reports/paused", default=False):
            report(path, lead.term)


async def main(path: Path) -> None:
    async with Node.from_env() as node:
        node.log_to()
        job = node.leader_job("reports", retry=True)
        for number in (signal.SIGINT, signal.SIGTERM):
            asyncio.get_running_loop().add_signal_handler(number, job.stop)
        leave_on_signals()  # for SIGHUP
        await job.run_async(lambda lead: schedule(node, lead, path))


if __name__ == "__main__":
    asyncio.run(main(Path(sys.argv[1])))
