"""Appends a report to a file every second, on only one replica. See README.md."""

import sys
import time
from contextlib import suppress
from pathlib import Path

from cluster_gossip import Lead, Node, leave_on_signals

INTERVAL = 1  # seconds


def schedule(node: Node, lead: Lead, path: Path) -> None:
    # Follows the wall clock, so that a new leader keeps the schedule.
    while not lead.wait_end(INTERVAL - time.time() % INTERVAL):
        if not node.shared_value("reports/paused", default=False):
            with path.open("a", encoding="utf-8") as file:
                file.write(f"report in term {lead.term}\n")


def main(path: Path) -> None:
    leave_on_signals()  # ends the term, and waits for a running report
    with Node.from_env() as node, suppress(KeyboardInterrupt):
        node.log_to()
        node.run_as_leader("reports", lambda lead: schedule(node, lead, path), retry=True)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
