#!/usr/bin/env python3
"""Sets the machine up, builds, and runs the test suites: those of the gate, or all.

The output of a step goes to build/test-logs/NAME.log. The terminal shows its result, and if it
failed, the first failure and the end of the log. The other suites run even if one fails.

The last line is the total: "N passed, N failed, N skipped". The exit status is 1 if a test failed
or a suite ran no test. If CI=true, it is also 1 if a test was skipped.
"""

from __future__ import annotations

import argparse
import contextlib
import os
import signal
import sys
import time
from pathlib import Path

from suites import schedule, table
from suites.counts import Counts, failures, total

ROOT = Path(__file__).resolve().parent.parent
LOGS = Path("build/test-logs")
COLUMNS = "passed", "failed", "skipped", "seconds", "processor"
TAIL_LINES = 60
# Failed tests of a suite that are named again at the end.
MOST_NAMES = 10
# Time for `make test` from a fresh clone on two idle cores.
BUDGET_MINUTES = 15


def environment(everything: bool) -> dict[str, str]:
    """The environment of the suites, without variables that change what they build or load."""
    foreign = ["CARGO_TARGET_DIR", "CARGO_BUILD_TARGET", "RUSTFLAGS", "LD_PRELOAD"]
    foreign += ["LD_LIBRARY_PATH", "PYTHONPATH", "MYPYPATH", "MONO_PATH", "DOTNET_ROOT"]
    # Tests start hundreds of Python processes, and each would compile its imports again.
    foreign += ["PYTHONDONTWRITEBYTECODE"]
    env = {name: value for name, value in os.environ.items() if name not in foreign}
    env["PYTHONUNBUFFERED"] = env["NO_COLOR"] = "1"
    env["CARGO_TERM_COLOR"] = env["CARGO_TERM_PROGRESS_WHEN"] = "never"
    env["CLUSTER_GOSSIP_LIBRARY"] = str(ROOT / "target/release/libcluster_gossip.so.1")
    env["CLUSTER_GOSSIP_COMMAND"] = str(ROOT / "target/debug/cluster-gossip")
    env["TEST_ALL"] = "1" if everything else ""
    env["HOSTS_BUILT"] = "1"
    # Most runs start without a cache, and filling one costs time.
    env["CARGO_INCREMENTAL"] = "0"
    # rustc's allocator then uses huge pages, which saves page faults and TLB misses.
    if Path("/sys/kernel/mm/transparent_hugepage").exists():
        env.setdefault("MALLOC_CONF", "thp:always,metadata_thp:always")
    # Idle .NET workers would spin while other suites need the CPU.
    env["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0"
    return env


def judge(result: schedule.Result, text: str) -> tuple[Counts, str]:
    """The counts of a step, and the reason if it broke in a way that no test accounts for."""
    counts = result.step.count(text) if result.step.count else Counts()
    if counts is None:
        reason = result.failure or "has no count in its output"
    elif result.failure and not counts.failed:
        reason = result.failure
    elif result.step.count and not sum(counts):
        reason = "ran no test"
    else:
        return counts, ""
    # Count it as a failure, so that the total shows it.
    return total([counts or Counts(), Counts(failed=1)]), reason


def excerpt(text: str) -> list[str]:
    """The end of a log, after the lines around its first failure if that is further up."""
    lines = text.splitlines()
    tail = max(len(lines) - TAIL_LINES, 0)
    named = set(failures(text))
    first = next((n for n, line in enumerate(lines) if line in named), None)
    if first is None:
        return lines[tail:]
    # Go prints the reason above the line that names the test, other suites below it.
    start, end = max(first - TAIL_LINES, 0), first + TAIL_LINES
    if end >= tail:
        return lines[min(start, tail) :]
    return [*lines[start:end], "[...]", *lines[tail:]]


def report(result: schedule.Result, strict: bool) -> tuple[Counts, list[str]]:
    """Prints the result of a step. Returns its counts, and lines that name what failed."""
    name = result.step.name
    text = result.log.read_text(errors="replace") if result.log else ""
    counts, reason = judge(result, text)
    is_bad = counts.failed or (strict and counts.skipped)
    verdict = ("FAILED" if is_bad else "ok") + (f", {counts}" if result.step.count else "")
    print(f"{name}: {verdict} in {result.seconds:.0f} s{': ' if reason else ''}{reason}")
    if is_bad and result.log:
        print(f"--- {result.step.command}\n--- from {result.log}")
        print(*excerpt(text), "---", sep="\n")
    elif counts.skipped:
        print(
            *(f"    {line}" for line in text.splitlines() if line[:4].lower() == "skip"), sep="\n"
        )
    sys.stdout.flush()
    names = (failures(text)[:MOST_NAMES] or [reason or "skipped a test"]) if is_bad else []
    return counts, [f"{name}: {each[:200]}" for each in names]


def budget_notice(seconds: float) -> str:
    """A notice if a run of `make test` has taken longer than its budget, or else nothing."""
    if seconds <= BUDGET_MINUTES * 60:
        return ""
    return (
        f"\nNotice: this run took {seconds / 60:.1f} minutes; the budget is {BUDGET_MINUTES}."
        " Unless the machine was busy,\nmove slow tests to `make test-all` (see CONTRIBUTING.md).\n"
    )


def options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("names", nargs="*", metavar="SUITE", help="only these suites")
    parser.add_argument("--all", action="store_true", help="the slow tests too, as `make test-all`")
    given = parser.parse_args()
    known = [suite.name for suite in table.suites(given.all)]
    if unknown := [name for name in given.names if name not in known]:
        slow = [suite.name for suite in table.suites(True) if suite.name not in known]
        parser.error(
            f"no suite is called {', '.join(unknown)}; there are: {', '.join(known)}"
            + (f"; and with --all: {', '.join(slow)}" if slow else "")
        )
    return given


def terminate(*_: object) -> None:
    """Exits through the cleanup that stops the running suites."""
    # If the whole process group was signaled, make forwards a second SIGTERM during the cleanup.
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    sys.exit(143)


def main() -> int:
    given, began = options(), time.monotonic()
    signal.signal(signal.SIGTERM, terminate)
    os.chdir(ROOT)
    LOGS.mkdir(parents=True, exist_ok=True)
    for old in LOGS.glob("*.log"):
        old.unlink()
    strict = os.environ.get("CI") == "true"
    steps = table.steps(given.names, given.all)
    print(f"{len(steps)} steps, side by side; their output is in {LOGS}", flush=True)

    rows: dict[str, tuple[Counts, float, float]] = {}
    failed: list[str] = []
    limit = schedule.SLOW_LIMIT_SECONDS if given.all else schedule.LIMIT_SECONDS
    with contextlib.closing(schedule.run(steps, LOGS, environment(given.all), limit)) as results:
        for result in results:
            counts, names = report(result, strict)
            rows[result.step.name] = counts, result.seconds, result.processor_seconds
            failed += names

    counts = total(row[0] for row in rows.values())
    rows["all"] = counts, time.monotonic() - began, schedule.processor_seconds()
    print(f"\n{'step':<16}", *(f"{title:>9}" for title in COLUMNS))
    for name in [*sorted(step.name for step in steps), "all"]:
        print(f"{name:<16}", *(f"{number:>9.0f}" for number in (*rows[name][0], *rows[name][1:])))
    if not given.all:
        print(budget_notice(rows["all"][1]), end="")
    # Here again, because some only keep the end of the output.
    if failed:
        print("", *failed, sep="\n")
    if strict and counts.skipped:
        print("\nA skipped test is a failure where CI=true.")
    print(f"\n{counts}", flush=True)
    return 1 if failed or not counts.passed else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        print("interrupted", file=sys.stderr)
        sys.exit(130)
