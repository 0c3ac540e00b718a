#!/usr/bin/env python3
"""Compares Cluster Gossip with Redis and NATS, with one process for each member.

README.md in this folder explains the rows.
"""

from __future__ import annotations

import argparse
import json
import sys
from collections.abc import Callable
from dataclasses import asdict
from itertools import groupby
from pathlib import Path

import systems
from clusters import Failure, exit_on_failure, running
from lab import LabError
from measures import MEASURES, Load
from rows import GROUPS, Run, plan, rounded, summary, table


def at_least(least: int) -> Callable[[str], int]:
    def integer(text: str) -> int:
        if int(text) < least:
            raise argparse.ArgumentTypeError(f"must be at least {least}")
        return int(text)

    return integer


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("rows", nargs="*", metavar="ROWS", help=f"of {', '.join(GROUPS)}; default: all")
    add("--members", type=at_least(2), action="append", help="repeatable; default: 5 and 20")
    for name, least, default, meaning in (
        ("readers", 1, 4, "readers of keys and appends"),
        ("size", 8, 100, "bytes of a value"),
        ("values", 1, 40, "values of a round of latency"),
        ("gap", 0, 50, "milliseconds between these values"),
        ("keys", 1, 200_000, "keys, and appends, of a burst"),
        ("reads", 1, 2000, "reads of a round"),
        ("idle", 1, 5000, "milliseconds of a round of idle"),
        ("settle", 0, 500, "milliseconds of rest before latency and bursts"),
        ("rounds", 1, 3, "fresh clusters for each figure"),
    ):
        text = f"{meaning}; default: {default}"
        add(f"--{name}", type=at_least(least), default=default, metavar="N", help=text)
    add("--library", type=Path, action="append", metavar="FOLDER", help="repeatable: our builds")
    add("--language", action="append", choices=systems.WAYS, help="repeatable: for languages")
    add("--json", type=Path, metavar="FILE", help="stores the figures of all rounds")
    options = parser.parse_intermixed_args()
    options.library = options.library or [systems.ROOT / "target/release"]
    for row in set(options.rows) - set(GROUPS):
        parser.error(f"there are no rows {row}; choose from {', '.join(GROUPS)}")
    for folder in options.library:
        if not (folder / systems.LIBRARY).is_file():
            parser.error(f"{folder} has no {systems.LIBRARY}")
        if options.library.count(folder) > 1:
            parser.error(f"--library names {folder} twice; copy it to measure it twice")
    if options.json:
        # Now, so that a wrong path costs no measurement.
        try:
            options.json.parent.mkdir(parents=True, exist_ok=True)
            options.json.open("a").close()
        except OSError as error:
            parser.error(f"{options.json} cannot be written: {error.strerror}")
    return options


def measure(runs: list[Run], load: Load, rounds: int) -> dict[Run, list[dict[str, float]]]:
    """The systems take turns, so that a slow phase of the machine hits them alike."""
    results: dict[Run, list[dict[str, float]]] = {run: [] for run in runs}
    for number in range(1, rounds + 1):
        for run in runs:
            name = f"round {number}, {run.measure} at {run.members}, {run.system}"
            try:
                with running(run.system, run.members, load.size) as cluster:
                    figures = MEASURES[run.measure](cluster, load)
            except LabError as failure:
                raise Failure(f"{name}: {failure}") from None
            results[run].append(figures)
            shown = ", ".join(f"{figure} {rounded(value)}" for figure, value in figures.items())
            print(f"{name}: {shown}", file=sys.stderr)
    return results


def main() -> None:
    options = parse()
    counts = (options.size, options.values, options.gap, options.keys, options.reads)
    load = Load(*counts, idle_s=options.idle / 1000, settle_s=options.settle / 1000)
    builds = systems.ours(options.library)
    rows = [
        row
        for row in plan(builds, options.members or [5, 20], options.readers, load)
        if row.group in (options.rows or GROUPS)
        if row.group != "languages" or row.language in (options.language or systems.WAYS)
    ]
    runs = list(dict.fromkeys(run for row in rows for run in row.runs))
    for language in dict.fromkeys(run.system.language for run in runs):
        systems.build(language)
    with exit_on_failure():
        results = measure(runs, load, options.rounds)
    summaries = [summary(row, results) for row in rows]
    parts = groupby(summaries, lambda row: row["group"] == "languages")
    print("\n\n".join(table(list(part)) for _, part in parts))
    if options.json:
        stored = json.dumps({"load": asdict(load), "rows": summaries}, indent=1)
        options.json.write_text(stored + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
