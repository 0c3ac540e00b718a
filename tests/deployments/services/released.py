"""The same service as app.py, written by hand for a release that has no `join`."""

import os
import sys
import time
from pathlib import Path

from cluster_gossip import Node, leave_on_signals


def log(event, slot, lead):
    with Path("runs").open("a") as runs:
        runs.write(f"{event} {slot * 1000} {lead.term} {sys.argv[1]} {os.getpid()}\n")


def report(lead):
    while not lead.wait_end(2 - time.time() % 2):
        slot = int(time.time())
        log("start", slot, lead)
        time.sleep(0.5)
        log("end", slot, lead)


leave_on_signals()
with Node.from_env(cluster="shop", bind=":4711-4774", leave_timeout=5) as node:
    node.log_to()
    node.wait_synced()
    print(node.shared_value("checkout", True), flush=True)
    node.run_as_leader("report", report, retry=True)
