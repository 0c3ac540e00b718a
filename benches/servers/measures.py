"""The measurements. Each takes a fresh cluster, checks the deliveries, and returns its figures."""

from __future__ import annotations

import math
import statistics
import time
from bisect import bisect_left
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from clusters import PATIENCE_S, Cluster, Failure, Member

# .NET compiles a method anew in several steps, each after many calls. Twenty processes that do so
# keep both cores busy for seconds, and skip values meanwhile.
WARM_UP_VALUES = 600
WARM_UP_GAP_MS = 5
# Rare enough to take no processor time from a burst. The readers take the times themselves.
POLL_S = 0.1


@dataclass(frozen=True)
class Load:
    size: int
    values: int
    gap_ms: float
    keys: int
    reads: int
    idle_s: float
    settle_s: float


class Usage:
    """Counts processor time and wake-ups of all threads, except those that end meanwhile."""

    def __init__(self, pids: list[int]) -> None:
        self.pids = pids
        self.start = self.threads()

    def threads(self) -> dict[Path, tuple[int, int]]:
        found = {}
        for pid in self.pids:
            for thread in Path(f"/proc/{pid}/task").iterdir():
                with suppress(FileNotFoundError, ProcessLookupError):
                    running_ns, _, turns = (thread / "schedstat").read_text("ascii").split()
                    found[thread] = int(running_ns), int(turns)
        if not found:
            raise Failure("this kernel has no /proc/PID/schedstat")
        return found

    def since_start(self) -> tuple[int, int]:
        """Nanoseconds on a processor, and how often a thread was switched to one."""
        pairs = [(now, self.start.get(thread, (0, 0))) for thread, now in self.threads().items()]
        running_ns, turns = (sum(now[i] - start[i] for now, start in pairs) for i in (0, 1))
        return running_ns, turns


def percentile(samples: Sequence[float], percent: int) -> float:
    return sorted(samples)[math.ceil(len(samples) * percent / 100) - 1]


def arrival_times(reader: Member, numbers: range, conflates: bool) -> list[int]:
    """When the reader had each value. A conflated value arrives with the one that replaces it."""
    deadline = time.monotonic() + PATIENCE_S
    arrivals = reader.call("arrivals")
    while numbers[-1] not in arrivals[::2]:
        if time.monotonic() > deadline:
            raise Failure(f"{reader.name} has not got the last of {len(numbers)} values")
        time.sleep(POLL_S)
        arrivals += reader.call("arrivals")
    got, times = arrivals[::2], arrivals[1::2]
    check_numbers(reader.name, got, sorted(set(got)) if conflates else list(numbers))
    return [times[bisect_left(got, number)] for number in numbers]


def check_numbers(name: str, got: list[int], expected: list[int]) -> None:
    if missing := set(expected) - set(got):
        raise Failure(f"{name} lacks {len(missing)} of {len(expected)} values, from {min(missing)}")
    if got != expected:
        raise Failure(f"{name} has got values twice or out of order")


def write(cluster: Cluster, numbers: range, gap_ms: float) -> list[int]:
    command = ("write", numbers.start, len(numbers), round(gap_ms * 1000))
    return cluster.writer.call(*command, seconds=len(numbers) * gap_ms / 1000)


def warm_up(cluster: Cluster, load: Load) -> None:
    """Lets the work that follows a start end, too."""
    numbers = range(WARM_UP_VALUES)
    write(cluster, numbers, WARM_UP_GAP_MS)
    for reader in cluster.readers:
        arrival_times(reader, numbers, conflates=True)
    time.sleep(load.settle_s)


def latency(cluster: Cluster, load: Load) -> dict[str, float]:
    warm_up(cluster, load)
    numbers = range(WARM_UP_VALUES, WARM_UP_VALUES + load.values)
    usage = Usage(cluster.pids)
    sent = write(cluster, numbers, load.gap_ms)
    running_ns, turns = usage.since_start()
    arrived = [arrival_times(one, numbers, cluster.system.conflates) for one in cluster.readers]
    at_all = [max(times) - start for start, times in zip(sent, zip(*arrived))]
    deliveries = load.values * len(cluster.readers)
    return {
        "latency": statistics.median(at_all) / 1e6,
        "processor": running_ns / 1e3 / deliveries,
        "wake-ups": turns / deliveries,
    }


def await_count(reader: Member, expected: int) -> None:
    count, deadline = 0, time.monotonic() + PATIENCE_S
    while (latest := reader.call("count")[0]) < expected:
        if latest > count:
            count, deadline = latest, time.monotonic() + PATIENCE_S
        if time.monotonic() > deadline:
            raise Failure(f"{reader.name} has got only {count} of {expected} values")
        time.sleep(POLL_S)


def burst(kind: str, cluster: Cluster, load: Load) -> dict[str, float]:
    time.sleep(load.settle_s)
    (start,) = cluster.writer.call(kind, load.keys)
    for reader in cluster.readers:
        await_count(reader, load.keys)
    end = start
    for reader in cluster.readers:
        arrivals = reader.call("arrivals")
        got = sorted(arrivals[::2]) if kind == "keys" else arrivals[::2]
        check_numbers(reader.name, got, list(range(load.keys)))
        end = max(end, arrivals[-1])
    return {kind: load.keys / (end - start) * 1e6}


def read(cluster: Cluster, load: Load) -> dict[str, float]:
    reader = cluster.readers[0]
    write(cluster, range(1), 0)
    arrival_times(reader, range(1), conflates=False)
    reader.call("read", load.reads)
    return {"read": reader.call("read", load.reads)[0] / 1e3 / load.reads}


def idle(cluster: Cluster, load: Load) -> dict[str, float]:
    # Without values to warm up with, the work that follows a start needs a longer pause.
    time.sleep(load.idle_s / 2)
    usage = Usage(cluster.pids)
    time.sleep(load.idle_s)
    return {"idle": usage.since_start()[0] / 1e6 / load.idle_s / (len(cluster.readers) + 1)}


MEASURES: dict[str, Callable[[Cluster, Load], dict[str, float]]] = {
    "latency": latency,
    "keys": partial(burst, "keys"),
    "appends": partial(burst, "appends"),
    "read": read,
    "idle": idle,
}
