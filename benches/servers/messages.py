#!/usr/bin/env python3
"""Compares direct messages and requests with core NATS."""

from __future__ import annotations

import argparse
import statistics
import sys
from collections import defaultdict
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import systems
from clusters import Cluster, Member, exit_on_failure, private_network, running
from lab import delayed_link
from measures import Load, Usage, arrival_times, burst, percentile
from rows import rounded
from run import at_least

# Enough to open connections, finish TCP's slow start, and outlast the traffic of joining.
WARM_UP_VALUES = 30
PAUSED = 4
GAP_MS = 5


def request(cluster: Cluster, load: Load) -> dict[str, float]:
    cluster.writer.call("requests", WARM_UP_VALUES)
    usage = Usage(cluster.pids)
    times = [ns / 1e6 for ns in cluster.writer.call("requests", load.values)]
    return {
        "p50 (ms)": statistics.median(times),
        "p99 (ms)": percentile(times, 99),
        "CPU time (µs)": usage.since_start()[0] / 1e3 / load.values,
    }


def stream(cluster: Cluster, load: Load) -> dict[str, float]:
    return {"1,000 messages/s": burst("messages", cluster, load)["messages"]}


def delivery_p99(writer: Member, readers: list[Member], numbers: range) -> float:
    seconds = len(numbers) * GAP_MS / 1000
    sent = writer.call("send", numbers.start, len(numbers), GAP_MS * 1000, seconds=seconds)
    arrived = [arrival_times(reader, numbers, conflates=False) for reader in readers]
    delays = [(end - start) / 1e6 for times in arrived for start, end in zip(sent, times)]
    return percentile(delays, 99)


def paused(cluster: Cluster, load: Load) -> dict[str, float]:
    """Measures the same receivers before and during the pause of the others."""
    writer, others = cluster.writer, cluster.readers[PAUSED:]
    delivery_p99(writer, others, range(WARM_UP_VALUES))
    numbers = range(WARM_UP_VALUES, WARM_UP_VALUES + 2 * load.values)
    before = delivery_p99(writer, others, numbers[: load.values])
    for reader in cluster.readers[:PAUSED]:
        reader.pause()
    during = delivery_p99(writer, others, numbers[load.values :])
    return {
        "none paused, p99 (ms)": before,
        f"{PAUSED} paused, p99 of the others (ms)": during,
        "p99 with pauses / without": during / before,
    }


class Case(NamedTuple):
    title: str
    measure: Callable[[Cluster, Load], dict[str, float]]
    readers: int
    rtt_ms: float = 0


CASES = {
    "request": Case("Request at 1 ms RTT", request, 1, 1),
    "loopback": Case("Request on loopback", request, 1),
    "stream": Case("Stream to 4 readers", stream, 4),
    "paused": Case("20 receivers", paused, 20),
}


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("cases", nargs="*", metavar="CASE", help=f"of {', '.join(CASES)}; default: all")
    add("--size", type=at_least(8), default=100, help="bytes per message; default: 100")
    add("--values", type=at_least(1), default=1000, help="samples per latency; default: 1000")
    add("--burst", type=at_least(1), default=500_000, help="stream length; default: 500000")
    add("--rounds", type=at_least(1), default=3, help="fresh clusters per result; default: 3")
    add("--library", type=Path, default=systems.ROOT / "target/release", metavar="FOLDER")
    options = parser.parse_intermixed_args()
    for name in set(options.cases) - set(CASES):
        parser.error(f"unknown case {name!r}; choose from {', '.join(CASES)}")
    if not (options.library / systems.LIBRARY).is_file():
        parser.error(f"{options.library} has no {systems.LIBRARY}")
    return options


def compare(case: Case, compared: list[systems.System], load: Load, rounds: int) -> None:
    results: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
    for system in compared * rounds:
        link = delayed_link(case.rtt_ms)
        with link as route, running(system, case.readers + 1, load.size, route) as cluster:
            for reader in cluster.readers:
                reader.call("serve")
            for figure, value in case.measure(cluster, load).items():
                results[figure][system.name].append(value)
                print(f"{case.title}, {system.name}, {figure}: {rounded(value)}", file=sys.stderr)
    for figure, by_system in results.items():
        ours, nats = map(statistics.median, by_system.values())
        cells = " | ".join(map(rounded, (ours, nats, ours / nats)))
        print(f"| {case.title}, {figure} | {cells} |", flush=True)


def main() -> None:
    options = parse()
    load = Load(options.size, options.values, GAP_MS, options.burst, 0, idle_s=0, settle_s=0.5)
    nats = next(peer for peer in systems.PEERS if peer.name == "NATS")
    systems.build("Go")
    print("| Measurement | Cluster Gossip | NATS | Ratio |\n| --- | ---: | ---: | ---: |")
    with exit_on_failure():
        private_network()
        for name in options.cases or CASES:
            compare(CASES[name], [*systems.ours([options.library]), nats], load, options.rounds)


if __name__ == "__main__":
    main()
