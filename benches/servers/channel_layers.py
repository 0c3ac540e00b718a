#!/usr/bin/env python3
"""Compares the Django Channels layer with RedisPubSubChannelLayer. See README.md for the method."""

from __future__ import annotations

import argparse
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from statistics import median

import links
from clusters import LOOPBACK, Failure, Member, end, start_server
from measures import Usage
from rows import rounded
from run import at_least
from systems import HERE, LIBRARY, ROOT

PYTHON = ROOT / "build/venv-backplanes/bin/python"
OURS, REDIS = "Cluster Gossip", "Redis"
GAP_MS = 10
# Time, CPU time and bytes for one operation.
Figures = tuple[float, float, float]


def start(system: str, count: int, stack: ExitStack) -> tuple[list[Member], list[int]]:
    """Returns the workers, and the IDs of all processes including the server."""
    pids, arguments, workers = [], [], []
    if system == REDIS:
        scratch = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="bench-")))
        pid, address = start_server("redis", LOOPBACK, scratch, stack)
        pids, arguments = [pid], [address]
    for index in range(count):
        command = [str(PYTHON), str(HERE / "channel_worker.py"), str(index), *arguments]
        pipe = subprocess.PIPE
        process = subprocess.Popen(command, stdin=pipe, stdout=pipe, text=True, bufsize=1)
        stack.callback(end, process)
        pids.append(process.pid)
        workers.append(Member(f"worker {index}", process))
    for worker in workers:
        worker.line()
    return workers, pids


def deliver(sender: Member, readers: list[Member], count: int, size: int, gap_ms: int) -> float:
    """Returns the median latency in nanoseconds, or the time per message of a burst."""
    for reader in readers:
        reader.call("expect", count)
    sent = sender.call("send", "all" if len(readers) > 1 else "worker-1", count, size, gap_ms)
    arrivals = [reader.call("arrivals") for reader in readers]
    arrived: list[int] = [max(times) for times in zip(*arrivals)]
    if gap_ms:
        return median(last - first for first, last in zip(sent, arrived))
    return (arrived[-1] - sent[0]) / count


def cost(pids: list[int], count: int, work: Callable[[], float]) -> Figures:
    usage, (before, _) = Usage(pids), links.traffic()
    time_ns = work()
    traffic = links.traffic()[0] - before
    return time_ns / 1000, usage.since_start()[0] / 1000 / count, traffic / count


def measure(system: str, workers: int, messages: int) -> Iterator[tuple[str, Figures]]:
    with ExitStack() as stack:
        (sender, *others), pids = start(system, workers, stack)
        # Lets the traffic of the cluster's startup end.
        time.sleep(3)
        few = messages // 10
        deliver(sender, others, few, 100, 0)
        for readers, burst in ((others[:1], messages), (others, few)):
            for size, count, gap_ms in ((100, burst, 0), (4000, burst, 0), (100, few, GAP_MS)):
                pace = f"Every {gap_ms} ms" if gap_ms else "Burst"
                work = partial(deliver, sender, readers, count, size, gap_ms)
                yield f"{pace}, {size:,} B to {len(readers)}", cost(pids, count, work)
        yield "Join a new group", cost(pids, few, lambda: median(sender.call("join", few)))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    for name, least, default in (("workers", 3, 24), ("messages", 10, 2000), ("rounds", 1, 3)):
        text = f"default: {default}"
        parser.add_argument(f"--{name}", type=at_least(least), default=default, help=text)
    parser.add_argument("--library", type=Path, default=ROOT / "target/release", metavar="FOLDER")
    options = parser.parse_args()
    os.environ["CLUSTER_GOSSIP_LIBRARY"] = str(options.library.resolve() / LIBRARY)
    os.environ["PYTHONPATH"] = str(ROOT / "bindings/python/src")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    results: dict[str, dict[str, list[Figures]]] = defaultdict(lambda: defaultdict(list))
    try:
        links.isolate()
        for system in (OURS, REDIS) * options.rounds:
            for title, figures in measure(system, options.workers, options.messages):
                results[title][system].append(figures)
    except Failure as failure:
        sys.exit(f"FAILED: {failure}")
    print(f"Django Channels, {options.workers} workers. Each cell: {OURS} / {REDIS} (ratio)\n")
    print("| Workload | Time (µs) | CPU time (µs) | Bytes |\n| --- | ---: | ---: | ---: |")
    for title, rounds in results.items():
        ours, redis = ([median(each) for each in zip(*rounds[name])] for name in (OURS, REDIS))
        cells = (f"{rounded(a)} / {rounded(b)} ({a / b:.2f})" for a, b in zip(ours, redis))
        print(f"| {title} | {' | '.join(cells)} |")


if __name__ == "__main__":
    main()
