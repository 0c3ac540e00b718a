#!/usr/bin/env python3
"""Measures a cluster of processes whose writers are faster than it can carry.

    benches/saturation/run.py [LIBRARY...]

Each LIBRARY is a build of libcluster_gossip.so; the default is that of target/release.
benches/README.md explains the loads and the figures.
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
import tempfile
from contextlib import ExitStack
from itertools import product
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "tests"))
from lab import Process

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
LOADS = ("keys", "churn")
WRITERS = 3
# Longer than a member itself waits for the start, or for the recovery.
PATIENCE_SECONDS = 180
# Name, title and format of each figure.
COLUMNS = (
    ("sets_per_s", "sets/s", ",.0f"),
    ("lag_s", "lag, s", ".2f"),
    ("memory_mb", "memory, MB", ".0f"),
    ("recovery_s", "recovery, s", ".2f"),
    ("suspicions", "suspicions", ".0f"),
    ("deaths", "deaths", ".0f"),
)


def build(library: Path, directory: Path) -> Path:
    """Links the program of a member to a library."""
    link, program = directory / "libcluster_gossip.so.1", directory / "member"
    link.symlink_to(library.resolve())
    flags = ["-O2", "-pthread", f"-I{ROOT / 'include'}", f"-Wl,-rpath,{directory}"]
    compiler = os.environ.get("CC", "cc")
    subprocess.run([compiler, *flags, HERE / "member.c", link, "-o", program], check=True)
    return program


def measure(program: Path, load: str, count: int, seconds: float) -> dict[str, float]:
    """Runs one cluster. Returns the figures of its worst member, and the sums of the counters."""
    members: list[Process] = []
    seeds = ""
    with ExitStack() as stack:
        for number in range(count):
            settings = f"id=m{number}\nbind=127.0.0.1:0\n{seeds}"
            role = load if number < WRITERS else "none"
            command = [str(program), settings, str(count), str(WRITERS), role, str(seconds)]
            members.append(stack.enter_context(Process(command, f"m{number}")))
            address = members[-1].read_line()
            seeds = seeds or f"seeds={address}"
        for member in members:
            member.read_line(PATIENCE_SECONDS)
        for member in members:
            member.send()
        each = [json.loads(member.read_line(seconds + PATIENCE_SECONDS)) for member in members]
    return {
        "sets_per_s": sum(one["sets"] for one in each) / seconds,
        **{name: max(one[name] for one in each) for name in ("lag_s", "memory_mb", "recovery_s")},
        **{name: sum(one[name] for one in each) for name in ("suspicions", "deaths")},
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=(__doc__ or "").split("\n")[0])
    default = ROOT / "target" / "release" / "libcluster_gossip.so"
    parser.add_argument("libraries", nargs="*", type=Path, default=[default], metavar="LIBRARY")
    parser.add_argument("--seconds", type=float, default=20, help="time for which writers write")
    parser.add_argument("--members", type=int, nargs="+", default=[5, 9], help="sizes of clusters")
    parser.add_argument("--loads", nargs="+", choices=LOADS, default=LOADS)
    parser.add_argument("--json", type=Path, help="where the rows are written")
    options = parser.parse_args()
    for library in options.libraries:
        if not library.is_file():
            parser.error(f"{library}: there is no such file; `make build` makes the library")
    if min(options.members) < WRITERS or options.seconds <= 0:
        parser.error(f"a run needs at least {WRITERS} members, and more than 0 seconds")

    rows = []
    for library in options.libraries:
        titles = "".join(f"{title:>13}" for _, title, _ in COLUMNS)
        print(f"{library}\n{'load':<6}{'members':>8}{titles}", flush=True)
        with tempfile.TemporaryDirectory() as directory:
            program = build(library, Path(directory))
            for load, count in product(options.loads, options.members):
                figures = measure(program, load, count, options.seconds)
                cells = "".join(f"{figures[name]:>13{form}}" for name, _, form in COLUMNS)
                print(f"{load:<6}{count:>8}{cells}", flush=True)
                rows.append({"library": str(library), "load": load, "members": count, **figures})
    if options.json:
        options.json.write_text(json.dumps(rows, indent=2) + "\n")


if __name__ == "__main__":
    main()
