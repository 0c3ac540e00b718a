#!/usr/bin/env python3
"""Benchmarks of whole clusters, compared with chitchat and hashicorp/memberlist.

    benches/run.py [NAME...] [--json FILE]

Builds and runs the benchmarks, prints a table and writes it as JSON. Without names it runs all,
which takes about twelve minutes. benches/README.md explains each figure. Other
processes distort the figures, so their processor time is printed too.
"""

from __future__ import annotations

import argparse
import json
import os
import resource
import shutil
import subprocess
import sys
import time
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Dict, List, Optional, Sequence, Tuple

ROOT = Path(__file__).resolve().parent.parent
CARGO_TARGET = ROOT / "target" / "cluster-bench"
MEMBERLIST = ROOT / "build" / "bench" / "memberlist-bench"
LIBRARIES = ("ours", "chitchat", "memberlist")


@dataclass(frozen=True)
class Mark:
    """One row of the table: a field in the figures of a stage."""

    name: str
    title: str
    unit: str
    run: str
    stage: str
    field: str


@dataclass(frozen=True)
class Run:
    """Stages that run on one cluster, in one process for each library."""

    members: int
    # Stages of each library, in order.
    stages: Dict[str, Sequence[str]]
    seconds: int = 20
    # Number of repetitions by "library:stage", if not the default of the stage.
    runs: Dict[str, int] = field(default_factory=dict)
    # The libraries may run at the same time, because their timers determine the figures.
    together: bool = False
    # Time limit of a library in seconds. Figures that it printed before count.
    patience: int = 240


LOADS = ("load20", "load100", "load1000")
FLOORS = (10, 50, 100, 200)

RUNS = {
    "100": Run(
        100,
        {
            "ours": ("start", "idle", "bytes", "spread64", "spread1024", "crash"),
            "chitchat": ("start", "idle", "bytes", "spread64", "spread1024", "crash"),
            "memberlist": ("start", "idle", "crash"),
        },
        runs={
            "memberlist:start": 3,
            "chitchat:start": 3,
            "chitchat:crash": 2,
            "memberlist:crash": 2,
        },
    ),
    "50": Run(
        50,
        {
            "ours": ("idle", "bytes", "spread1024", "crash"),
            "memberlist": ("idle", "bytes", "spread1024", "crash"),
        },
        seconds=10,
        runs={
            "ours:spread1024": 30,
            "memberlist:spread1024": 15,
            "memberlist:bytes": 3,
            "memberlist:crash": 2,
        },
    ),
    "20": Run(
        20,
        {library: ("crash",) for library in LIBRARIES},
        runs={"memberlist:crash": 3},
        together=True,
    ),
    "10": Run(10, {library: ("idle",) for library in LIBRARIES}, seconds=10, together=True),
    "200": Run(
        200,
        {"ours": ("idle", "published"), "chitchat": ("idle",), "memberlist": ("idle",)},
        seconds=15,
        patience=120,
    ),
    "2": Run(2, {"ours": ("transfer", "largest"), "chitchat": ("transfer",)}),
    "load": Run(50, {"ours": LOADS, "chitchat": LOADS}, seconds=5),
    **{f"floor{n}": Run(n, {"ours": ("floor",)}) for n in FLOORS},
    "agreement": Run(100, {"ours": ("agreement",)}),
    # In a separate process, because reused memory of earlier stages would not be measured.
    "entries": Run(2, {"ours": ("entries",), "chitchat": ("entries",)}),
}

# fmt: off
MARKS = [
    Mark("spread", "set of 64 B, readable at all 100, median", "ms",
         "100", "spread64", "median_ms"),
    Mark("spread", "set of 64 B, readable at all 100, 99 %", "ms", "100", "spread64", "p99_ms"),
    Mark("spread", "set of 64 B, runs that did not reach all 100", "",
         "100", "spread64", "lost"),
    Mark("spread", "set of 1 KiB, readable at all 100, median", "ms",
         "100", "spread1024", "median_ms"),
    Mark("spread", "set of 1 KiB, readable at all 100, 99 %", "ms",
         "100", "spread1024", "p99_ms"),
    Mark("spread", "set of 1 KiB, runs that did not reach all 100", "",
         "100", "spread1024", "lost"),
    Mark("spread", "set of 1 KiB, at all 50, median", "ms", "50", "spread1024", "median_ms"),
    *(Mark("floor", f"set of 1 KiB, at all {n} / bare sockets", "×",
           f"floor{n}", "floor", "ratio") for n in FLOORS),
    *(Mark("load", f"50 × {rate} sets/s, {title}", unit, "load", f"load{rate}", figure)
      for rate, title, unit, figure in (
          (20, "processor per set and member", "µs", "cpu_us"),
          (20, "packets per set and member", "", "packets"),
          (20, "lag, 99 %", "ms", "lag_p99_ms"),
          (100, "processor per set and member", "µs", "cpu_us"),
          (100, "lag, 99 %", "ms", "lag_p99_ms"),
          (100, "catch-up", "ms", "catch_up_ms"),
          (1000, "lag, 99 %", "ms", "lag_p99_ms"),
          (1000, "catch-up", "ms", "catch_up_ms"),
      )),
    Mark("bytes", "bytes for an update of 1 KiB / minimum, 100", "×", "100", "bytes", "ratio"),
    Mark("bytes", "bytes for an update of 1 KiB / minimum, 50", "×", "50", "bytes", "ratio"),
    Mark("start", "100 started at once, until all know all", "ms",
         "100", "start", "median_ms"),
    Mark("idle", "idle traffic sent per member, 10", "B/s", "10", "idle", "bytes_per_second"),
    Mark("idle", "idle traffic sent per member, 50", "B/s", "50", "idle", "bytes_per_second"),
    Mark("idle", "idle traffic sent per member, 100", "B/s",
         "100", "idle", "bytes_per_second"),
    Mark("idle", "idle traffic sent per member, 200", "B/s",
         "200", "idle", "bytes_per_second"),
    Mark("cpu", "idle processor time per member, 50", "ms/s",
         "50", "idle", "cpu_ms_per_second"),
    Mark("cpu", "idle processor time per member, 100", "ms/s",
         "100", "idle", "cpu_ms_per_second"),
    Mark("memory", "memory of a process with 200 idle members", "MiB",
         "200", "idle", "resident_mib"),
    Mark("memory", "the same, each has set a key of 64 B", "MiB",
         "200", "published", "resident_mib"),
    Mark("agreement", "consensus of 100, from the last set, median", "ms",
         "agreement", "agreement", "last_ms"),
    Mark("agreement", "the same, all 100 set at once", "ms",
         "agreement", "agreement", "together_ms"),
    Mark("agreement", "proof that all 100 hold 64 B, median", "ms",
         "agreement", "agreement", "held_ms"),
    Mark("agreement", "the same / time until all 100 read it", "×",
         "agreement", "agreement", "held_ratio"),
    Mark("transfer", "10,000 entries of 1 KiB to a new member", "ms",
         "2", "transfer", "median_ms"),
    Mark("entries", "memory per entry, 100,000 of 64 B, owner", "B",
         "entries", "entries", "owner_bytes"),
    Mark("entries", "memory per entry, 100,000 of 64 B, receiver", "B",
         "entries", "entries", "receiver_bytes"),
    Mark("largest", "value of 16 MiB to one other member", "ms", "2", "largest", "median_ms"),
    Mark("crash", "crash of 1 of 20, host alive, known to all", "ms",
         "20", "crash", "median_ms"),
    Mark("crash", "crash of 1 of 50, host alive, known to all", "ms",
         "50", "crash", "median_ms"),
    Mark("crash", "crash of 1 of 100, host alive, known to all", "ms",
         "100", "crash", "median_ms"),
]
# fmt: on
# Selects all benchmarks with 50 members, where memberlist is compared.
FIFTY = "fifty"


def build() -> Dict[str, List[str]]:
    """Builds the programs. Returns the command of each library that can run on this machine."""
    # Without --locked, so that cargo can add new dependencies of the library to this lock file.
    cargo = [
        "cargo",
        "build",
        "--release",
        "--manifest-path",
        "benches/cluster/Cargo.toml",
        "--target-dir",
        str(CARGO_TARGET),
    ]
    environment = {
        name: value
        for name, value in os.environ.items()
        if name not in ("CARGO_TARGET_DIR", "CARGO_BUILD_TARGET")
    }
    subprocess.run(cargo, cwd=ROOT, env=environment, check=True)
    program = str(CARGO_TARGET / "release" / "cluster-bench")
    commands = {"ours": [program, "ours"], "chitchat": [program, "chitchat"]}
    if not shutil.which("go"):
        print("memberlist: skipped, Go is not installed (1.25 or later; https://go.dev/dl)")
        return commands
    MEMBERLIST.parent.mkdir(parents=True, exist_ok=True)
    built = subprocess.run(
        ["go", "build", "-mod=readonly", "-o", str(MEMBERLIST), "."],
        cwd=ROOT / "benches" / "memberlist",
        check=False,
    )
    if built.returncode == 0:
        commands["memberlist"] = [str(MEMBERLIST)]
    else:
        print("memberlist: skipped, it could not be built (see above)")
    return commands


def busy_seconds() -> float:
    """Processor time of all processes on this machine so far."""
    numbers = [int(n) for n in Path("/proc/stat").read_text().split("\n", 1)[0].split()[1:9]]
    user, nice, system, _idle, _iowait, irq, softirq, steal = numbers
    return (user + nice + system + irq + softirq + steal) / os.sysconf("SC_CLK_TCK")


def own_seconds() -> float:
    """Processor time of the child processes that have ended."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def arguments(library: str, run: Run, stages: Sequence[str]) -> List[str]:
    """The arguments for the program of a library."""
    dash = "-" if library == "memberlist" else "--"
    counts = ",".join(
        f"{stage}={run.runs[f'{library}:{stage}']}"
        for stage in stages
        if f"{library}:{stage}" in run.runs
    )
    runs = [f"{dash}runs", counts] if counts else []
    return [
        ",".join(stages),
        f"{dash}members",
        str(run.members),
        f"{dash}seconds",
        str(run.seconds),
        *runs,
    ]


class Bench:
    """Runs stages and keeps their figures."""

    def __init__(self, commands: Dict[str, List[str]]) -> None:
        self.commands = commands
        # (run, library, stage) → figures
        self.figures: Dict[Tuple[str, str, str], Dict[str, Any]] = {}
        # run → number of processors that other processes kept busy
        self.others: Dict[str, float] = {}

    def run(self, name: str, wanted: Sequence[str]) -> None:
        run = RUNS[name]
        busy, own, began = busy_seconds(), own_seconds(), time.monotonic()
        waiting: List[Tuple[str, "subprocess.Popen[str]"]] = []
        for library, all_stages in run.stages.items():
            # Keep the order of the run, so that a crash comes last.
            stages = [stage for stage in all_stages if stage in wanted]
            if not stages or library not in self.commands:
                continue
            print(f"{run.members} members, {library}: {', '.join(stages)}", flush=True)
            process = subprocess.Popen(
                [*self.commands[library], *arguments(library, run, stages)],
                stdout=subprocess.PIPE,
                text=True,
            )
            waiting.append((library, process))
            if not run.together:
                self.take(name, waiting)
        self.take(name, waiting)
        seconds = time.monotonic() - began
        self.others[name] = max(0.0, (busy_seconds() - busy - (own_seconds() - own)) / seconds)

    def take(self, name: str, waiting: List[Tuple[str, "subprocess.Popen[str]"]]) -> None:
        while waiting:
            library, process = waiting.pop(0)
            try:
                output, _ = process.communicate(timeout=RUNS[name].patience)
            except subprocess.TimeoutExpired:
                print(
                    f"{library} is ended: it has not come to an end in {RUNS[name].patience} s",
                    file=sys.stderr,
                )
                process.kill()
                output, _ = process.communicate()
            for line in output.splitlines():
                figures = json.loads(line)
                self.figures[name, library, figures.pop("stage")] = figures
            if process.returncode:
                print(
                    f"{library} ended with status {process.returncode}; what it had not measured "
                    "yet is missing",
                    file=sys.stderr,
                )

    def row(self, mark: Mark) -> Dict[str, Any]:
        values = {
            library: self.figures.get((mark.run, library, mark.stage), {}).get(mark.field)
            for library in LIBRARIES
        }
        ours = values.pop("ours")
        peers = {library: value for library, value in values.items() if value is not None}
        # The better of both libraries.
        peer = min(peers.values(), default=None)
        row = {
            "mark": mark.title,
            "name": mark.name,
            "unit": mark.unit,
            "ours": ours,
            "peer": peer,
            "ratio": None,
        }
        if ours is not None and peer:
            row["ratio"] = ours / peer
        row["peers"] = peers
        row["busy_with_others"] = round(self.others.get(mark.run, 0.0), 2)
        return row


def show(value: Optional[float]) -> str:
    if value is None:
        return "-"
    return f"{value:,.0f}" if abs(value) >= 100 or value == int(value) else f"{value:.3g}"


def table(rows: List[Dict[str, Any]]) -> None:
    print(f"\n{'measurement':<54}{'ours':>10}{'chitchat':>10}{'memberlist':>11}{'ratio':>8}")
    for row in rows:
        title = f"{row['mark']}, {row['unit']}" if row["unit"] else row["mark"]
        cells = [
            show(row["ours"]),
            show(row["peers"].get("chitchat")),
            show(row["peers"].get("memberlist")),
            show(row["ratio"]),
        ]
        print(f"{title:<54}{cells[0]:>10}{cells[1]:>10}{cells[2]:>11}{cells[3]:>8}")


def main() -> int:
    names = list(dict.fromkeys(mark.name for mark in MARKS)) + [FIFTY]
    parser = argparse.ArgumentParser(
        description=(__doc__ or "").split("\n")[0], epilog=f"names: {' '.join(names)}"
    )
    parser.add_argument("names", nargs="*", metavar="NAME", help="only the rows of these names")
    parser.add_argument(
        "--json",
        type=Path,
        default=ROOT / "build" / "bench" / "cluster.json",
        help="where the rows are written",
    )
    options = parser.parse_args()
    for name in options.names:
        if name not in names:
            parser.error(f"{name}: there is no such name; there are {', '.join(names)}")
    marks = [
        m
        for m in MARKS
        if not options.names
        or m.name in options.names
        or (FIFTY in options.names and m.run == "50")
    ]

    # Up to 200 members have a UDP socket, a TCP socket and connections.
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if soft != resource.RLIM_INFINITY and soft < 4096:
        resource.setrlimit(
            resource.RLIMIT_NOFILE,
            (hard if hard != resource.RLIM_INFINITY and hard < 4096 else 4096, hard),
        )

    bench = Bench(build())
    load = os.getloadavg()[0]
    began = time.monotonic()
    for name in RUNS:
        stages = {mark.stage for mark in marks if mark.run == name}
        if stages:
            bench.run(name, sorted(stages))
    rows = [bench.row(mark) for mark in marks]
    table(rows)
    others = ", ".join(f"{name}: {share:.1f}" for name, share in bench.others.items())
    print(
        f"\nratio: ours / the better peer; less is better in every row. "
        f"{time.monotonic() - began:.0f} s."
    )
    print(
        f"{os.cpu_count()} processors; load {load:.1f} before, {os.getloadavg()[0]:.1f} after; "
        f"processors that others kept busy, by run: {others}"
    )
    options.json.parent.mkdir(parents=True, exist_ok=True)
    options.json.write_text(json.dumps(rows, indent=2) + "\n")
    print(f"written to {options.json}")
    missing = [row["mark"] for row in rows if row["ours"] is None]
    if missing:
        print(f"not measured: {'; '.join(missing)}", file=sys.stderr)
    return 0


if __name__ == "__main__":
    sys.exit(main())
