"""Appends a report to a file every second, on only one replica. See README.md."""

import sys
import threading
from contextlib import suppress

import cluster_gossip


def report(run: cluster_gossip.Run) -> None:
    since, slot = int(run.since.timestamp()), int(run.slot.timestamp())
    with open(sys.argv[1], "a", encoding="utf-8") as file:
        file.write(f"report from {since} to {slot} in term {run.term}\n")


# At Ctrl-C or SIGTERM, the node waits for a running report, and leaves.
with cluster_gossip.join("default") as node, suppress(KeyboardInterrupt):
    node.schedule("reports", "1s", report)
    threading.Event().wait()
