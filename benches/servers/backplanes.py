"""Runs the benchmark of a framework adapter in turns with Redis, and prints the table."""

from __future__ import annotations

import argparse
import os
import tempfile
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from statistics import median

from clusters import Member, exit_on_failure, private_network, start_server
from lab import LOOPBACK, isolate
from measures import Usage
from rows import rounded
from run import at_least
from systems import LIBRARY, ROOT

OURS, REDIS = "Cluster Gossip", "Redis"
GAP_MS = 10
# Time, CPU time and bytes for one operation.
Figures = tuple[float, float, float]
# Takes the system and the numbers of workers and messages. Yields each workload's figures.
Measure = Callable[[str, int, int], Iterator[tuple[str, Figures]]]


def start_backend(system: str, stack: ExitStack) -> tuple[list[int], list[str]]:
    """Returns the process ID and the address of the server, if the system has a server."""
    if system != REDIS:
        return [], []
    scratch = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="bench-")))
    pid, address = start_server("redis", LOOPBACK, scratch, stack)
    return [pid], [address]


def spawn(name: str, command: list[str], stack: ExitStack) -> Member:
    return stack.enter_context(Member(command, name))


def cost(pids: list[int], count: int, work: Callable[[], float]) -> Figures:
    usage, (before, _) = Usage(pids), isolate().sent()
    time_ns = work()
    traffic = isolate().sent()[0] - before
    return time_ns / 1000, usage.since_start()[0] / 1000 / count, traffic / count


def compare(framework: str, size: int, measure: Measure) -> None:
    parser = argparse.ArgumentParser(description=f"Compares backplanes for {framework}.")
    for name, least, default in (("workers", 3, size), ("messages", 10, 2000), ("rounds", 1, 3)):
        text = f"default: {default}"
        parser.add_argument(f"--{name}", type=at_least(least), default=default, help=text)
    parser.add_argument("--library", type=Path, default=ROOT / "target/release", metavar="FOLDER")
    options = parser.parse_args()
    os.environ["CLUSTER_GOSSIP_LIBRARY"] = str(options.library.resolve() / LIBRARY)
    os.environ["PYTHONPATH"] = str(ROOT / "bindings/python/src")
    results: dict[str, dict[str, list[Figures]]] = defaultdict(lambda: defaultdict(list))
    with exit_on_failure():
        private_network()
        for system in (OURS, REDIS) * options.rounds:
            for title, figures in measure(system, options.workers, options.messages):
                results[title][system].append(figures)
    print(f"{framework}, {options.workers} workers. Each cell: {OURS} / {REDIS} (ratio)\n")
    print("| Workload | Time (µs) | CPU time (µs) | Bytes |\n| --- | ---: | ---: | ---: |")
    for title, rounds in results.items():
        ours, redis = ([median(each) for each in zip(*rounds[name])] for name in (OURS, REDIS))
        cells = (f"{rounded(a)} / {rounded(b)} ({a / b:.2f})" for a, b in zip(ours, redis))
        print(f"| {title} | {' | '.join(cells)} |")
