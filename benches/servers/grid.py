#!/usr/bin/env python3
"""Sweeps write loads over Cluster Gossip, Redis and NATS, with one process for each member.

README.md in this folder explains the columns and the flags.
"""

from __future__ import annotations

import argparse
import statistics
from pathlib import Path

import cells
import steady
import systems
from clusters import exit_on_failure, private_network, running
from lab import delayed_link
from rows import rounded
from run import at_least

SERVERS = ("Redis", "NATS")


def parse() -> argparse.Namespace:
    formatter = argparse.RawDescriptionHelpFormatter
    parser = argparse.ArgumentParser(
        description=__doc__, epilog=cells.NOTATION, formatter_class=formatter
    )
    add = parser.add_argument
    add("loads", nargs="*", help=f"a load, or one of {', '.join(cells.GRID)}; default: all")
    add("--seconds", type=at_least(1), default=2, help="duration of a round; default: 2")
    add("--rounds", type=at_least(1), default=1, help="fresh clusters per result; default: 1")
    add("--library", type=Path, action="append", metavar="FOLDER", help="repeatable: our builds")
    add("--server", action="append", choices=(*SERVERS, "none"), help="repeatable; default: both")
    options = parser.parse_intermixed_args()
    try:
        options.loads = cells.select(options.loads)
    except ValueError as error:
        parser.error(str(error))
    options.library = options.library or [systems.ROOT / "target/release"]
    for folder in options.library:
        if not systems.library_in(folder).is_file():
            parser.error(f"{folder} has no {systems.LIBRARY}")
        if options.library.count(folder) > 1:
            parser.error(f"--library names {folder} twice; copy it to measure it twice")
    return options


def compare(name: str, compared: list[systems.System], options: argparse.Namespace) -> None:
    """The systems take turns, so that a slow phase of the machine affects them alike."""
    cell = options.loads[name]
    rounds: dict[str, list[dict[str, float]]] = {system.name: [] for system in compared}
    flags: dict[str, set[str]] = {system.name: set() for system in compared}
    for system in compared * options.rounds:
        with delayed_link(cell.rtt, cell.loss, cell.mbit) as route:
            processes = running(system, cell.members, cell.size, route, bool(cell.encrypted))
            with processes as cluster:
                figures, raised = steady.measure(cluster, cell, options.seconds)
        rounds[system.name].append(figures)
        flags[system.name] |= raised

    def median(system_name: str, figure: str) -> float:
        return statistics.median(figures[figure] for figures in rounds[system_name])

    for one in rounds:
        ratio = rounded(median(one, "p50") / median("Redis", "p50")) if "Redis" in rounds else "-"
        p50, p99, cpu, traffic = (rounded(median(one, f)) for f in ("p50", "p99", "cpu", "traffic"))
        notes = sorted(flags[one])
        if cell.pause:
            notes.insert(0, f"catch-up {median(one, 'catch-up'):,.0f} ms")
        columns = (name, one, p50, p99, ratio, cpu, traffic, ", ".join(notes))
        print(f"| {' | '.join(columns)} |", flush=True)


def main() -> None:
    options = parse()
    servers = [peer for peer in systems.PEERS if peer.name in (options.server or SERVERS)]
    systems.build("Go")
    print(
        "| Load | System | p50 (ms) | p99 (ms) | p50 / Redis | CPU time per delivery (µs) "
        "| Traffic amplification | Notes |\n| --- | --- " + "| ---: " * 5 + "| --- |"
    )
    with exit_on_failure():
        private_network()
        for name in options.loads:
            compare(name, [*systems.ours(options.library), *servers], options)


if __name__ == "__main__":
    main()
