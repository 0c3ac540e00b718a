#!/usr/bin/env python3
"""Measures how soon processes find each other without a running seed, beside Serf's agent.

It needs the release build, and makes network namespaces.
benches/README.md has the method.
"""

from __future__ import annotations

import argparse
import json
import math
import os
import re
import shutil
import statistics
import subprocess
import tempfile
import time
from pathlib import Path
from typing import NamedTuple, Protocol

from hosts import Host, address, running

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
BUILD = ROOT / "build" / "bench"
MEMBERS = 20
# The last number of the seed's address. Members have 1 to MEMBERS, and MOVED more after a move.
SEED = 100
MOVED = 100
# Longer than two of Serf's mDNS queries, which are a minute apart.
PATIENCE_SECONDS = 130
# Both libraries have saved their members by then, and have ended the traffic of the start.
SETTLE_SECONDS = 15
# A multiple of each interval of an idle member.
IDLE_SECONDS = 60
POLL_SECONDS = 0.5


class Library(Protocol):
    name: str

    def command(self, members: int, seed: str | None, state: Path | None) -> list[str]:
        """Starts a member. Without a seed it uses multicast."""

    def progress(self, output: str, members: int) -> tuple[bool, bool]:
        """Whether the member that has printed this is open, and whether it knows all."""


class Ours:
    name = "ours"

    def command(self, members: int, seed: str | None, state: Path | None) -> list[str]:
        settings = ["cluster=bench", "bind=:4711", "seal=off", f"seeds={seed or 'lan+4710'}"]
        settings += [f"state_file={state}"] if state else []
        return [str(BUILD / "discovery-member"), "\n".join(settings), str(members)]

    def progress(self, output: str, members: int) -> tuple[bool, bool]:
        return "open" in output, "whole" in output


class Serf:
    name = "Serf"

    def command(self, members: int, seed: str | None, state: Path | None) -> list[str]:
        options = ["-iface=eth0"]
        # With -join, the agent would end because its seed is dead.
        options += [f"-retry-join={seed}"] if seed else ["-discover=bench", "-mdns-disable-ipv6"]
        options += [f"-snapshot={state}"] if state else []
        return [str(BUILD / "serf"), "agent", *options]

    def progress(self, output: str, members: int) -> tuple[bool, bool]:
        known = set(re.findall(r"EventMemberJoin: (\S+) ", output))
        return bool(known), len(known) >= members


class Times(NamedTuple):
    """Seconds from the start of the processes. Infinite if it did not happen in time."""

    open: float
    whole: float


def start(library: Library, hosts: list[Host]) -> Times:
    """Starts all programs at once, and waits until each knows all."""
    since = time.monotonic()
    for host in hosts:
        host.send()
    while True:
        # The lines have timestamps, so a long pause costs no precision and disturbs no member.
        time.sleep(POLL_SECONDS)
        each = [progress(library, host, len(hosts), since) for host in hosts]
        times = Times(*map(max, zip(*each)))
        if math.isfinite(times.whole) or time.monotonic() > since + PATIENCE_SECONDS:
            return times


def progress(library: Library, host: Host, members: int, since: float) -> Times:
    """The times of one member, according to its output so far."""
    host.check_running()
    output, opened = "", math.inf
    for at, line in list(host.output):
        output += f"{line}\n"
        is_open, is_whole = library.progress(output, members)
        if is_open:
            opened = min(opened, at - since)
        if is_whole:
            return Times(opened, at - since)
    return Times(opened, math.inf)


def settle(library: Library, hosts: list[Host]) -> None:
    """Forms a cluster whose start is not measured."""
    if math.isinf(start(library, hosts).whole):
        raise SystemExit(f"the members of {library.name} have not found each other")
    time.sleep(SETTLE_SECONDS)


def without_address(library: Library) -> Times:
    command = library.command(MEMBERS, None, None)
    with running({f"m{n}": (n, command) for n in range(1, MEMBERS + 1)}) as hosts:
        return start(library, hosts)


def save_state(library: Library, folder: Path) -> None:
    """Runs the members with their seed, so that each leaves a file in the folder."""
    folder.mkdir()
    seed = address(SEED)
    commands = {
        f"m{n}": (n, library.command(MEMBERS + 1, seed, folder / f"m{n}"))
        for n in (SEED, *range(1, MEMBERS + 1))
    }
    with running(commands) as hosts:
        settle(library, hosts)


def restart(library: Library, saved: Path, unchanged: int) -> Times:
    """Starts the members with copies of their files. The first `unchanged` keep their address."""
    with tempfile.TemporaryDirectory() as folder:
        shutil.copytree(saved, folder, dirs_exist_ok=True)
        commands = {
            f"m{n}": (
                n if n <= unchanged else n + MOVED,
                library.command(MEMBERS, address(SEED), Path(folder, f"m{n}")),
            )
            for n in range(1, MEMBERS + 1)
        }
        with running(commands) as hosts:
            return start(library, hosts)


def idle(seed: str | None) -> dict[str, float]:
    """Bytes a second of one idle member of this library."""
    command = Ours().command(MEMBERS, seed, None)
    with running({f"m{n}": (n, command) for n in range(1, MEMBERS + 1)}) as hosts:
        settle(Ours(), hosts)
        before = [host.traffic() for host in hosts]
        time.sleep(IDLE_SECONDS)
        after = [host.traffic() for host in hosts]
    return {
        name: statistics.mean(b[i] - a[i] for a, b in zip(before, after)) / IDLE_SECONDS
        for i, name in enumerate(("sent", "received"))
    }


def build(library: Path) -> None:
    """Builds our member, and Serf's agent if this machine can."""
    BUILD.mkdir(parents=True, exist_ok=True)
    flags = ["-O2", f"-I{ROOT / 'include'}", f"-Wl,-rpath,{library.parent}"]
    files = [HERE / "member.c", library, "-o", BUILD / "discovery-member"]
    subprocess.run([os.environ.get("CC", "cc"), *flags, *map(str, files)], check=True)
    (BUILD / "serf").unlink(missing_ok=True)
    go = ["go", "build", "-mod=readonly", "-o", str(BUILD), "github.com/hashicorp/serf/cmd/serf"]
    if shutil.which("go"):
        subprocess.run(go, cwd=ROOT / "benches" / "serf", check=False)


def summary(runs: list[float]) -> dict[str, float | None]:
    figures = {"median": statistics.median(runs), "maximum": max(runs)}
    return {name: None if math.isinf(value) else value for name, value in figures.items()}


def show(title: str, seconds: dict[str, list[float]]) -> dict[str, object]:
    """Prints a row of the table, and returns it for the JSON file."""
    row = {name: summary(runs) for name, runs in seconds.items()}
    cells = [
        f"over {PATIENCE_SECONDS}" if value is None else f"{value:.2f}"
        for figures in row.values()
        for value in figures.values()
    ]
    print(f"| {title} | {' | '.join(cells)} |", flush=True)
    return {"title": title, **row}


def measure_starts(libraries: list[Library], runs: int) -> list[dict[str, object]]:
    """The libraries take turns, so that a busy moment of the machine concerns both."""
    titles = [f"{one.name}: median, s | maximum, s" for one in libraries]
    print(f"| {MEMBERS} processes | {' | '.join(titles)} |", flush=True)
    found = [{one.name: without_address(one) for one in libraries} for _ in range(runs)]
    names = [one.name for one in libraries]
    rows = [
        show("all have started", {name: [run[name].open for run in found] for name in names}),
        show("without any address", {name: [run[name].whole for run in found] for name in names}),
    ]
    with tempfile.TemporaryDirectory() as folder:
        for one in libraries:
            save_state(one, Path(folder, one.name))
        for title, unchanged in ("all addresses", MEMBERS), ("one address", 1):
            seconds: dict[str, list[float]] = {name: [] for name in names}
            for one in libraries * runs:
                seconds[one.name].append(restart(one, Path(folder, one.name), unchanged).whole)
            rows.append(show(f"restart, dead seed, {title} unchanged", seconds))
    return rows


def measure_idle() -> dict[str, dict[str, float]]:
    print("\n| seeds | sent, B/s | received, B/s |", flush=True)
    rows = {}
    for title, seed in ("one address", address(1)), ("`lan+PORT`", None):
        rows[title] = idle(seed)
        print(
            f"| {title} | {rows[title]['sent']:.1f} | {rows[title]['received']:.1f} |", flush=True
        )
    return rows


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--runs", type=int, default=5, help="of each start (default: 5)")
    parser.add_argument("--only", choices=["starts", "idle"], help="measures one table")
    parser.add_argument("--json", type=Path, help="also writes the figures to this file")
    default = ROOT / "target" / "release" / "libcluster_gossip.so.1"
    parser.add_argument("--library", type=Path, default=default, help="another build")
    options = parser.parse_args()
    if options.runs < 1:
        parser.error(f"--runs is {options.runs}, and must be at least 1")
    if not options.library.exists():
        parser.error(f"there is no {options.library}: run make build")
    build(options.library.absolute())
    libraries: list[Library] = [Ours()]
    if (BUILD / "serf").exists():
        libraries.append(Serf())
    else:
        print("Serf is left out: it could not be built.")
    figures: dict[str, object] = {}
    if options.only != "idle":
        figures["starts"] = measure_starts(libraries, options.runs)
    if options.only != "starts":
        figures["idle"] = measure_idle()
    if options.json:
        options.json.write_text(json.dumps(figures, indent=2) + "\n")


if __name__ == "__main__":
    main()
