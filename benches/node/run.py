#!/usr/bin/env python3
"""Compares the Node.js and Python bindings in alternating rounds, and prints the medians.

Each language has a program `member SEED COUNT` that prints a JSON list of nanoseconds. With a seed,
the list has the delays from COUNT writes in this process to the member's callback. With an empty
seed, it has the cost of a `set`, and of one callback in a burst of COUNT events.
"""

from __future__ import annotations

import argparse
import json
import os
import statistics
import subprocess
import sys
import time
from contextlib import ExitStack
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
MEMBERS = {
    "Node.js": [f"{ROOT}/tools/with-node.sh", "node", f"{HERE}/member.mjs"],
    "Python": [sys.executable, f"{HERE}/member.py"],
}
ROWS = ["set, 64 bytes", "callback, per event of a burst", "remote set to callback, p50"]
WRITES, WARM_UP, GAP_SECONDS = 1000, 300, 0.003


def latencies() -> list[float]:
    """Writes to one cluster per language in turn, so that noise affects all languages alike."""
    from cluster_gossip import Node

    with ExitStack() as stack:
        nodes = [stack.enter_context(Node(bind="127.0.0.1:0")) for _ in MEMBERS]
        members = [
            subprocess.Popen([*command, node.address, str(WRITES)], stdout=subprocess.PIPE)
            for node, command in zip(nodes, MEMBERS.values())
        ]
        for member in members:
            stack.callback(member.kill)
        while any(member.poll() is None for member in members):
            for node in nodes:
                node.set("sent", time.monotonic_ns())
                time.sleep(GAP_SECONDS)
        return [statistics.median(json.loads(it.communicate()[0])[WARM_UP:]) for it in members]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    rounds = parser.parse_args().rounds
    os.environ.setdefault("CLUSTER_GOSSIP_LIBRARY", f"{ROOT}/target/release/libcluster_gossip.so")
    os.environ["PYTHONPATH"] = f"{ROOT}/bindings/python/src"
    sys.path.insert(0, os.environ["PYTHONPATH"])
    results: dict[str, list[list[float]]] = {name: [] for name in MEMBERS}
    for _ in range(rounds):
        for (name, command), latency in zip(MEMBERS.items(), latencies()):
            costs = json.loads(subprocess.check_output([*command, "", "2000"]))
            results[name].append([*costs, latency])
    print(f"{'microseconds':<32}", *(f"{name:>9}" for name in MEMBERS))
    for index, row in enumerate(ROWS):
        medians = (statistics.median(run[index] for run in runs) for runs in results.values())
        print(f"{row:<32}", *(f"{median / 1e3:9.2f}" for median in medians))


if __name__ == "__main__":
    main()
