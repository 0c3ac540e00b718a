#!/usr/bin/env python3
"""Compares latency and CPU time with Redis and NATS under sustained load and with many writers."""

from __future__ import annotations

import argparse
import statistics
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

import systems
from clusters import PATIENCE_S, Cluster, Failure, Member, exit_on_failure, private_network, running
from lab import delayed_link
from measures import POLL_S, Usage, arrival_times
from network import Result
from rows import rounded
from run import at_least

# The number of keys per writer, as in go/steady.go.
KEYS = 2000
# The distance between the first value numbers of two writers.
WRITER_STRIDE = 1_000_000_000
# Outlasts the traffic of joining, and opens the connections.
WARM_UP_S = 2


class Sample(NamedTuple):
    latencies_ms: list[float]
    cpu_ns: int


class Case(NamedTuple):
    measure: Callable[[Cluster, Case, range], Sample]
    members: int
    size: int
    # Operations per second of all writers together. For requests, it only sets their number.
    rate: int
    writers: int = 1
    burst_bytes: int = 0
    rtt_ms: float = 0


def receive(reader: Member, written: list[range]) -> dict[int, int]:
    """Returns each value's arrival time. An overwritten value arrives with its replacement."""
    deadline = time.monotonic() + PATIENCE_S
    missing = {number for numbers in written for number in numbers[-KEYS:]}
    times: dict[int, int] = {}
    while True:
        arrivals = reader.call("arrivals")
        times.update(zip(arrivals[::2], arrivals[1::2]))
        missing -= times.keys()
        if not missing:
            break
        if time.monotonic() > deadline:
            raise Failure(f"{reader.name} is missing the latest value of {len(missing)} keys")
        time.sleep(POLL_S)
    for numbers in written:
        for number in reversed(numbers[:-KEYS]):
            times.setdefault(number, times[number + KEYS])
    return {number: times[number] for numbers in written for number in numbers}


def writes(cluster: Cluster, case: Case, numbers: range) -> Sample:
    members = [cluster.writer, *cluster.readers]
    gap_s = case.writers / case.rate
    shares = {
        writer: range(numbers.start + index * WRITER_STRIDE, numbers.stop + index * WRITER_STRIDE)
        for index, writer in enumerate(members[: case.writers])
    }

    def write(writer: Member) -> list[int]:
        command = ("steady", shares[writer].start, len(numbers), round(gap_s * 1e9))
        return writer.call(*command, seconds=len(numbers) * gap_s)

    usage = Usage(cluster.pids)
    sent: dict[int, int] = {}
    with ThreadPoolExecutor(case.writers) as pool:
        for share, times in zip(shares.values(), pool.map(write, shares)):
            sent.update(zip(share, times))
    # Collecting the arrivals must not delay the last deliveries.
    time.sleep(POLL_S)
    cpu_ns = usage.since_start()[0]
    arrived = dict(sent)
    for reader in members:
        expected = [share for writer, share in shares.items() if writer is not reader]
        for number, arrival in receive(reader, expected).items():
            arrived[number] = max(arrived[number], arrival)
    return Sample([(arrived[number] - start) / 1e6 for number, start in sent.items()], cpu_ns)


def messages(cluster: Cluster, case: Case, numbers: range) -> Sample:
    usage = Usage(cluster.pids)
    command = ("send", numbers.start, len(numbers), round(1e6 / case.rate))
    sent = cluster.writer.call(*command, seconds=len(numbers) / case.rate)
    cpu_ns = usage.since_start()[0]
    arrived = [arrival_times(reader, numbers, conflates=False) for reader in cluster.readers]
    return Sample([(max(times) - start) / 1e6 for start, times in zip(sent, zip(*arrived))], cpu_ns)


def requests(cluster: Cluster, _case: Case, numbers: range) -> Sample:
    usage = Usage(cluster.pids)
    durations = cluster.writer.call("requests", len(numbers))
    return Sample([ns / 1e6 for ns in durations], usage.since_start()[0])


CASES = {
    "after-burst": Case(writes, 5, 1000, 900, burst_bytes=2_000_000),
    "sustained-3MB": Case(writes, 5, 1000, 3000),
    "sustained-10MB": Case(writes, 5, 1000, 10_000),
    "writers-300": Case(writes, 20, 100, 300, writers=20),
    "writers-2000": Case(writes, 20, 100, 2000, writers=20),
    "100B": Case(writes, 20, 100, 20),
    "100B-1ms": Case(writes, 20, 100, 20, rtt_ms=1),
    "4kB-1ms": Case(writes, 20, 4000, 20, rtt_ms=1),
    "100kB": Case(writes, 20, 100_000, 20),
    "message": Case(messages, 20, 100, 20),
    "request": Case(requests, 2, 100, 1000),
}


def parse_case(text: str) -> Case:
    if text in CASES:
        return CASES[text]
    try:
        members, writers, size, rate = map(int, text.split(","))
        if members > 1 and 1 <= writers <= min(members, rate):
            return Case(writes, members, at_least(8)(str(size)), rate, writers)
    except (ValueError, argparse.ArgumentTypeError):
        pass
    raise ValueError(
        f"expected one of {', '.join(CASES)}, or MEMBERS,WRITERS,BYTES,RATE with at least 2 "
        f"members, 8 bytes and one write per writer and second, such as 10,3,500,1000; got {text!r}"
    )


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("cases", nargs="*", help=f"{', '.join(CASES)}, or MEMBERS,WRITERS,BYTES,RATE; default: all")
    add("--seconds", type=at_least(1), default=4, help="duration of a round; default: 4")
    add("--rounds", type=at_least(1), default=1, help="fresh clusters per result; default: 1")
    add("--library", type=Path, action="append", metavar="FOLDER", help="repeatable: our builds")
    add("--no-servers", action="store_true", help="skips Redis and NATS, such as for profiling")
    options = parser.parse_intermixed_args()
    try:
        options.cases = {text: parse_case(text) for text in options.cases or CASES}
    except ValueError as error:
        parser.error(str(error))
    options.library = options.library or [systems.ROOT / "target/release"]
    for folder in options.library:
        if not (folder / systems.LIBRARY).is_file():
            parser.error(f"{folder} has no {systems.LIBRARY}")
    return options


def measure(cluster: Cluster, case: Case, seconds: int) -> list[float]:
    """Returns p50 and p99 in ms, and the CPU time per delivery in µs."""
    if case.writers > 1:
        cluster.writer.call("listen")
    if case.measure is not writes:
        for reader in cluster.readers:
            reader.call("serve")
    warm_up = range(case.rate * WARM_UP_S // case.writers)
    case.measure(cluster, case, warm_up)
    burst = case.burst_bytes // case.size
    if burst:
        # The load follows without a pause, which would let the writer recover.
        cluster.writer.call("keys", burst)
    first = max(warm_up.stop, burst)
    sample = case.measure(cluster, case, range(first, first + case.rate * seconds // case.writers))
    result = Result(sample.latencies_ms)
    deliveries = len(sample.latencies_ms) * len(cluster.readers)
    return [result.p50, result.p99, sample.cpu_ns / 1e3 / deliveries]


def compare(name: str, case: Case, options: argparse.Namespace) -> None:
    servers = ("Redis", "NATS") if case.measure is writes else ("NATS",)
    compared = systems.ours(options.library)
    if not options.no_servers:
        compared += [peer for peer in systems.PEERS if peer.name in servers]
    rounds: dict[str, list[list[float]]] = {system.name: [] for system in compared}
    for system in compared * options.rounds:
        link = delayed_link(case.rtt_ms)
        with link as route, running(system, case.members, case.size, route) as cluster:
            rounds[system.name].append(measure(cluster, case, options.seconds))
    for system_name, results in rounds.items():
        medians = [rounded(statistics.median(figure)) for figure in zip(*results)]
        print(f"| {name} | {system_name} | {' | '.join(medians)} |", flush=True)


def main() -> None:
    options = parse()
    systems.build("Go")
    print("| Load | System | p50 (ms) | p99 (ms) | CPU time per delivery (µs) |")
    print("| --- | --- | ---: | ---: | ---: |")
    with exit_on_failure():
        if any(case.rtt_ms for case in options.cases.values()):
            private_network()
        for name, case in options.cases.items():
            compare(name, case, options)


if __name__ == "__main__":
    main()
