"""Publishes this member's number of actors, and prints the numbers of all members."""

import sys
import time
from contextlib import suppress

from cluster_gossip import join

if len(sys.argv) != 3:
    sys.exit("usage: heartbeat.py KIND COUNT")

with join("default") as node, suppress(KeyboardInterrupt):
    node.set_statistic(sys.argv[1], int(sys.argv[2]))
    while True:
        stats = [
            f"({member}, {kind}, {count})"
            for member, actor_count in node.heartbeats().items()
            for kind, count in actor_count.items()
        ]
        print(" ".join(sorted(stats)), flush=True)
        time.sleep(1)
