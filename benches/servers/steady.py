"""Puts one cluster under a steady write load, and computes the figures of the grid."""

from __future__ import annotations

import math
import statistics
import time
from pathlib import Path
from typing import NamedTuple

from cells import Cell
from clusters import PATIENCE_S, Cluster, Failure, Member
from lab import isolate
from measures import POLL_S, Usage, percentile

MS = 1_000_000
# A light load first opens the connections, and outlasts the traffic of joining.
WARM_UP_S = 2
WARM_UP_RATE_MAX = 200
# Writes at the start of the load are not timed, because the systems still adapt to it.
RAMP_S = 0.5
# A slow load runs until it has this many timed writes.
WRITES_MIN = 100
# A fast load times about this many writes, evenly spread.
SAMPLES = 4000
# Readers that lack a final value this long after the last write are flagged.
DRAIN_S = 10.0
# A delay that is too long to be scheduling noise.
LATE_NS = 50 * MS
# The first value numbers of the warm-up and of the load. A burst counts from 0.
WARM_UP_FIRST, LOAD_FIRST = 1 << 40, 1 << 41


class Write(NamedTuple):
    """When a write was due, and when each member had it or a later value of its key, in ns."""

    due: int
    arrivals: list[int]


class Schedule:
    """The Poisson schedule of all writers. It is the same for every system."""

    def __init__(self, cluster: Cluster, cell: Cell, first: int, rate: int, seconds: float) -> None:
        self.members = [cluster.writer, *cluster.readers]
        self.writers = self.members[: cell.writers]
        self.seconds = seconds
        self.count = math.ceil(rate * seconds / cell.writers)
        # An odd stride does not favor some of the keys.
        self.stride = self.count * cell.writers // SAMPLES | 1
        self.start_ns = 0
        for index, member in enumerate(self.members):
            member.call("plan", first, cell.writers, self.count, cell.keys, index)

    def start(self) -> None:
        self.start_ns = time.time_ns() + 20 * MS
        for writer in self.writers:
            writer.send(f"steady {self.start_ns} {round(self.seconds * 1e9)}")

    def lateness_ns(self) -> int:
        """Waits for the writers, and returns how long after its due time the last write ended."""
        return max(int(writer.read_line(self.seconds + PATIENCE_S)) for writer in self.writers)

    def drain(self, seconds: float) -> bool:
        """Waits until every member has the final value of every key. Returns whether they do."""
        deadline = time.monotonic() + seconds
        while any(member.call("missing")[0] for member in self.members):
            if time.monotonic() > deadline:
                return False
            time.sleep(POLL_S)
        return True

    def writes(self) -> list[Write]:
        """The timed writes, in the order in which they were due. A missing value arrives now."""
        now, found = time.time_ns(), []
        for index, writer in enumerate(self.writers):
            # A writer reports the due times in place of its own arrivals.
            times = [member.call("times", index, self.stride) for member in self.members]
            for due, *arrivals in zip(times[self.members.index(writer)], *times):
                found.append(Write(due, [arrival or now for arrival in arrivals]))
        return sorted(write for write in found if write.due >= self.start_ns + RAMP_S * 1e9)


def idle_and_total_ticks() -> tuple[int, int]:
    ticks = [int(word) for word in Path("/proc/stat").read_text("ascii").split(maxsplit=9)[1:9]]
    return ticks[3] + ticks[4], sum(ticks)


def pause(member: Member, cell: Cell) -> int:
    """Stops a member once the load is steady, and returns the time at which it continues."""
    time.sleep(2 * RAMP_S)
    member.pause()
    time.sleep(cell.pause / 1000)
    member.resume()
    return time.time_ns()


def catch_up_ms(writes: list[Write], resumed_ns: int, rtt_ms: float) -> float:
    """The time from the end of the last member's pause until its last late delivery."""
    late_ns = LATE_NS + rtt_ms * MS
    late = (write.arrivals[-1] for write in writes if write.arrivals[-1] - write.due > late_ns)
    return max(0, max(late, default=0) - resumed_ns) / MS


def is_growing(delays_ns: list[int]) -> bool:
    """Whether the last third of the writes took much longer than the first third."""
    third = math.ceil(len(delays_ns) / 3)
    first, last = statistics.median(delays_ns[:third]), statistics.median(delays_ns[-third:])
    return last > 1.5 * first + LATE_NS


def warm_up(cluster: Cluster, cell: Cell) -> None:
    if cell.writers > 1:
        cluster.writer.call("listen")
    rate = min(cell.rate, WARM_UP_RATE_MAX)
    schedule = Schedule(cluster, cell, WARM_UP_FIRST, rate, WARM_UP_S)
    schedule.start()
    schedule.lateness_ns()
    if not schedule.drain(PATIENCE_S):
        raise Failure(f"{cluster.system} does not deliver the values of the warm-up")


def measure(cluster: Cluster, cell: Cell, seconds: float) -> tuple[dict[str, float], set[str]]:
    """Returns the figures and the flags. README.md explains both."""
    warm_up(cluster, cell)
    seconds = RAMP_S + max(seconds, WRITES_MIN / cell.rate) + cell.pause / 1000
    schedule = Schedule(cluster, cell, LOAD_FIRST, cell.rate, seconds)
    if cell.burst:
        cluster.writer.call("keys", cell.burst // cell.size)
    usage, sent, ticks = Usage(cluster.pids), isolate().sent()[0], idle_and_total_ticks()
    schedule.start()
    resumed_ns = pause(cluster.readers[-1], cell) if cell.pause else 0
    lateness_ns = schedule.lateness_ns()
    idle, total = (after - before for before, after in zip(ticks, idle_and_total_ticks()))
    # Polling must not delay the last deliveries.
    time.sleep(POLL_S)
    is_complete = schedule.drain(DRAIN_S)
    cpu_ns, sent = usage.since_start()[0], isolate().sent()[0] - sent
    if isolate().counter("Ip", "FragCreates"):
        raise Failure(f"{cluster.system} has caused IP fragmentation")

    writes = schedule.writes()
    running = cell.members - bool(cell.pause)
    delays_ns = [max(write.arrivals[:running]) - write.due for write in writes]
    deliveries = schedule.count * cell.writers * (cell.members - 1)
    figures = {
        "p50": statistics.median(delays_ns) / MS,
        "p99": percentile(delays_ns, 99) / MS,
        "cpu": cpu_ns / 1e3 / deliveries,
        "traffic": sent / deliveries / cell.size,
    }
    if cell.pause:
        figures["catch-up"] = catch_up_ms(writes, resumed_ns, cell.rtt)
    flags = {
        "not accepted": lateness_ns > LATE_NS + 2 * cell.rtt * MS + seconds * 1e9 / 20,
        "incomplete": not is_complete,
        "backlog grows": is_growing(delays_ns),
        "CPU-bound": idle < total / 10,
    }
    return figures, {flag for flag, is_set in flags.items() if is_set}
