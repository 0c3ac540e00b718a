#!/usr/bin/env python3
"""Runs test suites, after installing the tools and building the programs that they need.

A suite that has passed does not run again until one of its inputs changes, so an interrupted run
resumes. The output of each step goes to build/test-logs/NAME.log.

The last line is the total: "N passed, N failed, N skipped". The exit status is 1 if a test failed
or a suite ran no test. With CI=true, no result is reused, and a skipped test is a failure too.
"""

from __future__ import annotations

import argparse
import fcntl
import io
import os
import signal
import sys
from pathlib import Path

from suites import runner, table
from suites.inputs import Sources
from suites.plan import Plan, with_needed
from suites.store import Store
from suites.table import Level

ROOT = Path(__file__).resolve().parent.parent
LOGS = Path("build/test-logs")
RESULTS = Path("build/test-results")


def environment(level: Level) -> dict[str, str]:
    """The environment of the suites, without variables that change what they build or load."""
    foreign = ["CARGO_TARGET_DIR", "CARGO_BUILD_TARGET", "RUSTFLAGS", "LD_PRELOAD"]
    foreign += ["LD_LIBRARY_PATH", "PYTHONPATH", "MYPYPATH", "MONO_PATH", "DOTNET_ROOT"]
    foreign += ["MAKEFLAGS", "MFLAGS", "STATE_DIRECTORY"]
    # Tests start hundreds of Python processes, and each would compile its imports again.
    foreign += ["PYTHONDONTWRITEBYTECODE"]
    env = {name: value for name, value in os.environ.items() if name not in foreign}
    env["PYTHONUNBUFFERED"] = env["NO_COLOR"] = env["RUST_BACKTRACE"] = "1"
    env["CARGO_TERM_COLOR"] = env["CARGO_TERM_PROGRESS_WHEN"] = "never"
    env["CLUSTER_GOSSIP_LIBRARY"] = str(ROOT / "target/release/libcluster_gossip.so.1")
    env["CLUSTER_GOSSIP_COMMAND"] = str(ROOT / "target/debug/cluster-gossip")
    env["TEST_ALL"] = "" if level is Level.FAST else "1"
    env["HOSTS_BUILT"] = "1"
    # rustc's allocator then uses huge pages, which saves page faults and TLB misses.
    if Path("/sys/kernel/mm/transparent_hugepage").exists():
        env.setdefault("MALLOC_CONF", "thp:always,metadata_thp:always")
    # Idle .NET workers would spin while other suites need the CPU.
    env["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0"
    return env


def options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("names", nargs="*", metavar="SUITE", help="a name, or a prefix like `lint`")
    parser.set_defaults(level=Level.FAST)
    levels = ("--all", Level.FULL, "the slow tests"), ("--release", Level.RELEASE, "all tests")
    for flag, level, what in levels:
        parser.add_argument(
            flag, dest="level", action="store_const", const=level, help=f"include {what}"
        )
    parser.add_argument("--fresh", action="store_true", help="reuse no earlier result")
    parser.add_argument("--prepare", action="store_true", help="only install and build")
    given = parser.parse_args()
    for name in given.names:
        if not table.suites(given.level, [name]):
            known = dict.fromkeys(suite.suite for suite in table.suites(given.level))
            parser.error(
                f"no suite is called {name!r}; --all and --release add more to {', '.join(known)}"
            )
    return given


def terminate(*_: object) -> None:
    """Exits through the cleanup that stops the running suites."""
    # If the whole process group was signaled, make forwards a second SIGTERM during the cleanup.
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    sys.exit(143)


def main() -> int:
    given = options()
    signal.signal(signal.SIGTERM, terminate)
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(line_buffering=True)
    os.chdir(ROOT)
    RESULTS.mkdir(parents=True, exist_ok=True)
    with (RESULTS / "lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            sys.exit("tools/test.py is already running in this checkout; wait for it or stop it")
        sources = Sources(ROOT, table.owned_files())
        sources.touch_changed(RESULTS / "files.json")
        names = [suite.name for suite in table.suites(given.level, given.names)]
        steps = with_needed(names, table.steps(given.level))
        if given.prepare:
            steps = table.preparation(steps)
            names = [step.name for step in steps]
        plan = Plan(steps, sources, Store(RESULTS), environment(given.level))
        is_ci = os.environ.get("CI") == "true"
        return 0 if runner.run(plan, names, LOGS, is_ci, reuse=not given.fresh) else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        print("interrupted; run the same command again to resume", file=sys.stderr)
        sys.exit(130)
