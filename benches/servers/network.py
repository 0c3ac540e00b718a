#!/usr/bin/env python3
"""Compares propagation latency with Redis and NATS on networks with delay and packet loss."""

from __future__ import annotations

import argparse
import math
import statistics
import time
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

import systems
from clusters import Cluster, Failure, exit_on_failure, private_network, running
from lab import delayed_link, isolate
from measures import arrival_times, write
from rows import rounded
from run import at_least

# Enough to open connections, finish TCP's slow start, and outlast the traffic of joining.
WARM_UP_VALUES = 30


class Case(NamedTuple):
    rtt_ms: float
    members: int
    size: int
    loss_percent: float = 0


CASES = (
    Case(0, 20, 100),
    Case(0, 20, 100_000),
    Case(1, 5, 100),
    Case(1, 20, 100),
    Case(1, 20, 4000),
    Case(10, 5, 100),
    Case(10, 50, 100),
    Case(10, 5, 4000),
    Case(10, 20, 4000),
    Case(10, 5, 100_000),
    Case(200, 20, 4000),
    Case(10, 20, 100, 1),
    Case(10, 20, 4000, 1),
)


@dataclass
class Result:
    latencies_ms: list[float] = field(default_factory=list)
    sent_bytes: int = 0
    sent_packets: int = 0

    @property
    def p50(self) -> float:
        return statistics.median(self.latencies_ms)

    @property
    def p99(self) -> float:
        return sorted(self.latencies_ms)[math.ceil(len(self.latencies_ms) * 0.99) - 1]


def parse_case(text: str) -> Case:
    try:
        rtt, members, size, loss = (text if text.count(",") == 3 else f"{text},0").split(",")
        case = Case(float(rtt), at_least(2)(members), at_least(8)(size), float(loss))
        if 0 <= case.rtt_ms < math.inf and 0 <= case.loss_percent < 100:
            return case
    except (ValueError, argparse.ArgumentTypeError):
        pass
    raise argparse.ArgumentTypeError(
        f"expected RTT_MS,MEMBERS,BYTES[,LOSS_PERCENT] with at least 2 members and 8 bytes, "
        f"such as 10,20,4000,1; got {text!r}"
    )


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("cases", nargs="*", type=parse_case, metavar="RTT_MS,MEMBERS,BYTES[,LOSS_PERCENT]")
    add("--values", type=at_least(1), default=100, help="values per round; default: 100")
    add("--gap", type=at_least(0), default=50, help="ms between values; default: 50")
    add("--rounds", type=at_least(1), default=1, help="fresh clusters per result; default: 1")
    add("--mbit", type=at_least(1), default=0, help="limits all traffic together, in Mbit/s")
    add("--server", action="append", choices=("Redis", "NATS"), help="repeatable; default: both")
    add("--library", type=Path, action="append", metavar="FOLDER", help="repeatable: our builds")
    options = parser.parse_intermixed_args()
    options.library = options.library or [systems.ROOT / "target/release"]
    for folder in options.library:
        if not (folder / systems.LIBRARY).is_file():
            parser.error(f"{folder} has no {systems.LIBRARY}")
    return options


def latencies_ms(cluster: Cluster, numbers: range, gap_ms: int) -> list[float]:
    sent = write(cluster, numbers, gap_ms)
    arrived = [arrival_times(one, numbers, cluster.system.conflates) for one in cluster.readers]
    return [(max(times) - start) / 1e6 for start, times in zip(sent, zip(*arrived))]


def measure(cluster: Cluster, values: int, gap_ms: int, result: Result) -> None:
    latencies_ms(cluster, range(WARM_UP_VALUES), gap_ms)
    time.sleep(gap_ms / 1000)
    before = isolate().sent()
    numbers = range(WARM_UP_VALUES, WARM_UP_VALUES + values)
    result.latencies_ms += latencies_ms(cluster, numbers, gap_ms)
    after = isolate().sent()
    result.sent_bytes += after[0] - before[0]
    result.sent_packets += after[1] - before[1]
    if isolate().counter("Ip", "FragCreates"):
        raise Failure(f"{cluster.system} has caused IP fragmentation")


def compare(case: Case, compared: list[systems.System], options: argparse.Namespace) -> None:
    results = {system: Result() for system in compared}
    for system in compared * options.rounds:
        link = delayed_link(case.rtt_ms, case.loss_percent, options.mbit)
        with link as route, running(system, case.members, case.size, route) as cluster:
            measure(cluster, options.values, options.gap, results[system])
    server = next(result for system, result in results.items() if not system.library)
    deliveries = options.values * options.rounds * (case.members - 1)
    for system, result in results.items():
        times = (result.p50, result.p99, result.p50 / server.p50)
        costs = (result.sent_bytes / deliveries / case.size, result.sent_packets / deliveries)
        cells = [*(f"{number:,.10g}" for number in case), system.name, *map(rounded, times + costs)]
        print(f"| {' | '.join(cells)} |", flush=True)


def main() -> None:
    options = parse()
    servers = [peer for peer in systems.PEERS if peer.name in (options.server or ("Redis", "NATS"))]
    systems.build("Go")
    print(
        "| RTT (ms) | Members | Value (B) | Loss (%) | System | p50 (ms) | p99 (ms) "
        f"| p50 / {servers[0].name} | Bytes / minimum | Packets per delivery |"
    )
    print("| ---: " * 4 + "| --- " + "| ---: " * 5 + "|")
    with exit_on_failure():
        private_network()
        for case in options.cases or CASES:
            compare(case, [*systems.ours(options.library), *servers], options)


if __name__ == "__main__":
    main()
