#!/usr/bin/env python3
"""Times each feature in each language beside Redis, and prints the worst ratios first."""

from __future__ import annotations

import argparse
import os
import re
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tests"), str(ROOT / "bindings/python/src")]

import redis  # type: ignore[import-not-found]
from lab import isolate
from scenes import scene
from table import LANGUAGES, ROWS, Call, Row
from workers import BUILT, REDIS, Workers, build

#: Seconds of one batch of calls: long beside the clock's cost, and shorter than a time slice.
BATCH = 0.001
ROUNDS_MIN = 3


@dataclass(frozen=True)
class Result:
    row: Row
    language: str
    ours: float
    codec: float
    baseline: float

    @property
    def ratio(self) -> float:
        return max(0, self.ours - self.codec) / self.baseline

    @property
    def excess(self) -> float:
        """Above 1 if the row breaks its rule."""
        return self.ratio / self.row.limit if self.row.limit else -1


def measure(workers: Workers, row: Row, language: str, seconds: float) -> Result:
    """The calls of a row take turns, so that other load distorts them alike."""
    calls = [call for call in (row.call, row.baseline, row.codec) if isinstance(call, Call)]
    counts, times = dict.fromkeys(calls, 1), {call: list[float]() for call in calls}

    def time_per_call(call: Call) -> float:
        # The batch can grow in any round, because a JIT compiler may have slowed the first ones.
        while (elapsed := workers.time(language, call, counts[call])) < BATCH:
            counts[call] *= 2
        return elapsed / counts[call]

    for call in calls:
        # The first call may build an index or compile code.
        if workers.time(language, call, 1) < 100 * BATCH:
            time_per_call(call)
    end = time.monotonic() + seconds
    while len(times[row.call]) < ROUNDS_MIN or time.monotonic() < end:
        for call in calls:
            times[call].append(time_per_call(call))
    medians = {call: statistics.median(each) for call, each in times.items()}
    baseline = medians[row.baseline] if isinstance(row.baseline, Call) else row.baseline
    codec = medians[row.codec] if row.codec else 0
    return Result(row, language, medians[row.call], codec, baseline)


def duration(seconds: float) -> str:
    unit, scale = ("s", 1) if seconds >= 1 else ("ms", 1e3) if seconds >= 1e-3 else ("µs", 1e6)
    return f"{float(f'{seconds * scale:.3g}'):g} {unit}"


def baseline_name(row: Row) -> str:
    if not isinstance(row.baseline, Call):
        return "Goal"
    if row.baseline.operation == "redis":
        return f"`{row.baseline.key.split()[0]}`"
    names = {"encode": "Encoder", "redis-cli": "redis-cli"}
    return names.get(row.baseline.operation, "Small input")


def print_list(results: list[Result]) -> None:
    print("| Call | Language | Time | Less the codec | Baseline | Its time | Ratio | Limit |")
    print("| --- | --- | ---: | ---: | --- | ---: | ---: | ---: |")
    for it in sorted(results, key=lambda it: -it.excess):
        net = duration(max(0, it.ours - it.codec)) if it.codec else ""
        ratio = f"**{it.ratio:.2f}**" if it.excess > 1 else f"{it.ratio:.2f}"
        cells = (it.row.title, it.language, duration(it.ours), net, baseline_name(it.row))
        limit = f"{it.row.limit or '-'}"
        print("|", " | ".join((*cells, duration(it.baseline), ratio, limit)), "|")


def print_grid(results: list[Result]) -> None:
    """One line for each row, with the time and the ratio in each language."""
    languages = [name for name in LANGUAGES if any(it.language == name for it in results)]
    print("| Call | Baseline | Limit |", " | ".join(languages), "|")
    print("| --- | --- | ---: |" + " ---: |" * len(languages))
    for row in dict.fromkeys(it.row for it in sorted(results, key=lambda it: -it.excess)):
        cells = dict.fromkeys(languages, "-")
        for it in (it for it in results if it.row == row):
            cell = f"{duration(it.ours)} ({it.ratio:.2f})"
            cells[it.language] = f"**{cell}**" if it.excess > 1 else cell
        head = (row.title, baseline_name(row), f"{row.limit or '-'}")
        print("|", " | ".join((*head, *cells.values())), "|")


@contextmanager
def redis_server() -> Iterator[redis.Redis]:
    command = [str(REDIS / "redis-server"), "--bind", "127.0.0.1", "--save", ""]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as server:
        try:
            if not any("Ready to accept" in line for line in server.stdout or ()):
                raise SystemExit("redis-server did not start")
            yield redis.Redis("127.0.0.1")
        finally:
            server.kill()


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("rows", nargs="*", help="regular expressions that select rows by title")
    parser.add_argument("-l", "--languages", help=f"some of {','.join(LANGUAGES)}")
    parser.add_argument("--seconds", type=float, default=0.1, help="time for each cell")
    parser.add_argument("--many", type=int, default=100_000, help="entries of a large input")
    parser.add_argument("--grid", action="store_true", help="print one column for each language")
    options = parser.parse_args()
    options.languages = options.languages.split(",") if options.languages else LANGUAGES
    if unknown := set(options.languages) - set(LANGUAGES):
        parser.error(f"unknown language {min(unknown)!r}; choose from {','.join(LANGUAGES)}")
    options.cells = [
        (row, language)
        for language in options.languages
        for row in ROWS
        if language in row.languages and re.search("|".join(options.rows), row.title)
    ]
    if not options.cells:
        parser.error("no row matches; benches/calls/table.py lists the titles")
    return options


def main() -> None:
    options = arguments()
    cells: list[tuple[Row, str]] = options.cells
    BUILT.mkdir(parents=True, exist_ok=True)
    for language in {"C", *(language for _, language in cells)}:
        build(language)
    # The nodes and Redis use their default ports.
    isolate()
    results = []
    with tempfile.TemporaryDirectory(dir=BUILT) as state, redis_server() as server:
        os.environ.update(
            XDG_STATE_HOME=state,
            CLUSTER_GOSSIP_LIBRARY=str(ROOT / "target/release/libcluster_gossip.so.1"),
            CLUSTER_GOSSIP_LOG_LEVEL="error",
            PYTHONPATH=str(ROOT / "bindings/python/src"),
            # Otherwise .NET optimizes a method only after the measurement.
            DOTNET_TC_BackgroundWorkerTimeoutMs="0",
            DOTNET_TC_CallCountingDelayMs="0",
        )
        for name in dict.fromkeys(row.scene for row, _ in cells):
            with scene(name, server, options.many):
                for language in options.languages:
                    rows = [row for row, of in cells if (row.scene, of) == (name, language)]
                    with closing(Workers(name)) as workers:
                        results += [measure(workers, it, language, options.seconds) for it in rows]
            print(f"measured {len(results)} of {len(cells)}", file=sys.stderr)
    (print_grid if options.grid else print_list)(results)


if __name__ == "__main__":
    main()
