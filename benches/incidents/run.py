#!/usr/bin/env python3
"""Puts Cluster Gossip, Redis, NATS and etcd through the same incidents. See README.md."""

from __future__ import annotations

import argparse
import json
import shutil
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from statistics import mean

from deployment import MESSAGE_BYTES, Deployment
from incidents import INCIDENTS
from lab import LabError
from scoring import lost, score
from servers import ROOT

TITLES = {"gossip": "Cluster Gossip", "redis": "Redis", "nats": "NATS", "etcd": "etcd"}
OUTPUT = ROOT / "build/bench/incidents"
# Seconds of traffic before and after the fault.
WARM_UP = 8
RECOVERY = 20
# These mirror worker/main.go.
SEND_INTERVAL = 0.2
REQUEST_TIMEOUT = 5
RENEWAL_INTERVAL = 1


def measure(name: str, system: str, turn: int, rounds: int) -> dict[str, float]:
    incident = INCIDENTS[name]
    with Deployment(system, OUTPUT / f"{name}-{system}-{turn}") as lab:
        lab.deploy(incident.servers)
        for worker in lab.workers:
            worker.set_message_size(MESSAGE_BYTES)
            # Simultaneous sends would have no order to check.
            time.sleep(SEND_INTERVAL / len(lab.workers))
        time.sleep(WARM_UP)
        # A failover depends on the time since the last renewal, so the rounds vary that time.
        phase = max(lab.leader().history.terms) + RENEWAL_INTERVAL * (turn + 0.5) / rounds
        time.sleep((phase - time.monotonic()) % RENEWAL_INTERVAL)
        start = time.monotonic()
        incident.cause(lab)
        time.sleep(RECOVERY)
        end = time.monotonic()
        drain(lab)
        result = score(lab.histories(), start, end)
    print(f"{name}, {system}: {[round(value, 1) for value in result.values()]}", file=sys.stderr)
    return result


def drain(lab: Deployment) -> None:
    """Ends the traffic, and waits for late messages and replies."""
    lab.refresh()
    for worker in lab.running():
        worker.set_message_size(0)
    time.sleep(REQUEST_TIMEOUT)
    senders = [worker.history for worker in lab.running()]
    lab.require("blocked sends", lambda: all(each.times["finished"] for each in senders))
    lab.wait(lambda: not lost(lab.histories()))


def rows(title: str, results: dict[str, list[dict[str, float]]]) -> list[str]:
    """Returns an incident's table rows. Bold marks a server that beats Cluster Gossip."""
    lines: list[str] = []
    for what in dict.fromkeys(key for rounds in results.values() for key in rounds[0]):
        means = {
            system: round(mean(result[what] for result in rounds), 1)
            for system, rounds in results.items()
            if what in rounds[0]
        }
        cells = dict.fromkeys(results, "-")
        for system, value in means.items():
            cells[system] = f"**{value:g}**" if value < means.get("gossip", 0) else f"{value:g}"
        if any(means.values()) or what == "Messages lost":
            lines.append(f"| {'' if lines else title} | {what} | {' | '.join(cells.values())} |")
    return lines


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("incidents", nargs="*", default=list(INCIDENTS), help=", ".join(INCIDENTS))
    parser.add_argument("--system", action="append", choices=TITLES, help="default: all")
    parser.add_argument("--rounds", type=int, default=3, help="default: 3")
    parser.add_argument("--parallel", type=int, default=8, help="labs at a time; default: 8")
    options = parser.parse_args()
    if unknown := set(options.incidents) - INCIDENTS.keys():
        parser.error(f"unknown incident {min(unknown)!r}; choose from {', '.join(INCIDENTS)}")
    if min(options.rounds, options.parallel) < 1:
        parser.error("--rounds and --parallel must be at least 1")
    return options


def main() -> None:
    options = parse_options()
    systems = [system for system in TITLES if system in (options.system or TITLES)]
    results: dict[str, dict[str, list[dict[str, float]]]] = {
        name: {system: [] for system in systems} for name in options.incidents
    }
    shutil.rmtree(OUTPUT, ignore_errors=True)
    pool = ThreadPoolExecutor(options.parallel)
    try:
        runs = {
            pool.submit(measure, name, system, turn, options.rounds): results[name][system]
            for turn in range(options.rounds)
            for name in results
            for system in systems
        }
        for run, rounds in runs.items():
            rounds.append(run.result())
    except LabError as failure:
        sys.exit(f"FAILED: {failure}\nThe logs are in {OUTPUT}.")
    finally:
        pool.shutdown(cancel_futures=True)
    (OUTPUT / "results.json").write_text(json.dumps(results, indent=2) + "\n")
    print(f"| Incident | Measure | {' | '.join(TITLES[system] for system in systems)} |")
    print("| --- | --- |" + " ---: |" * len(systems))
    for name, result in results.items():
        print("\n".join(rows(INCIDENTS[name].title, result)))


if __name__ == "__main__":
    main()
