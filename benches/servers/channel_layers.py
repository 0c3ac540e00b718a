#!/usr/bin/env python3
"""Compares the Django Channels layer with RedisPubSubChannelLayer. See README.md for the method."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import ExitStack
from functools import partial
from statistics import median

from backplanes import GAP_MS, Figures, compare, cost, spawn, start_backend
from clusters import Member
from systems import HERE, ROOT

PYTHON = ROOT / "build/venv-backplanes/bin/python"


def start(system: str, count: int, mode: str, stack: ExitStack) -> tuple[list[Member], list[int]]:
    """Returns the workers, and the IDs of all processes including the server."""
    pids, arguments = start_backend(system, stack)
    script = [str(PYTHON), str(HERE / "channel_worker.py"), mode]
    workers = [spawn(f"worker {n}", [*script, str(n), *arguments], stack) for n in range(count)]
    pids += [worker.pid for worker in workers]
    for worker in workers:
        worker.read_line()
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


def measure(
    system: str, workers: int, messages: int, mode: str = "pubsub"
) -> Iterator[tuple[str, Figures]]:
    with ExitStack() as stack:
        (sender, *others), pids = start(system, workers, mode, stack)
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


if __name__ == "__main__":
    compare("Django Channels", 24, measure)
