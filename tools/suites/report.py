"""Prints each step's result as it ends, and a summary of the run."""

from __future__ import annotations

import re
from itertools import chain
from typing import NamedTuple

from .counts import Counts, failures, total
from .step import Result
from .store import Record

COLUMNS = "passed", "failed", "skipped", "seconds", "CPU"
TAIL_LINES = 60
# The number of a suite's failed tests that the summary names.
NAMES_MAX = 10


class Row(NamedTuple):
    counts: Counts
    seconds: float = 0
    processor_seconds: float = 0
    remark: str = ""


def judge(result: Result, text: str) -> tuple[Counts, str]:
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
    # Rust prints the reasons in sections of their own, after all tests of the program have run.
    reasons = (n for n, line in enumerate(lines) if re.fullmatch(r"---- \S+ stdout ----", line))
    first = next(chain(reasons, (n for n, line in enumerate(lines) if line in named)), None)
    if first is None:
        return lines[tail:]
    # Go prints the reason above the line that names the test, other suites below it.
    start, end = max(first - TAIL_LINES, 0), first + TAIL_LINES
    if end >= tail:
        return lines[min(start, tail) :]
    return [*lines[start:end], "[...]", *lines[tail:]]


class Report:
    def __init__(self, skips_fail: bool) -> None:
        self.skips_fail = skips_fail
        self.rows: dict[str, Row] = {}
        # The summary repeats these, because some people keep only the end of the output.
        self.notices: list[str] = []
        self.problems: list[str] = []

    @property
    def counts(self) -> Counts:
        return total(row.counts for row in self.rows.values())

    def add_reused(self, records: dict[str, Record]) -> None:
        for name, record in records.items():
            self.rows[name] = Row(Counts(record.passed), remark="reused")
            if record.is_flaky:
                self.add_flaky(name)
        if records:
            print(f"Reusing {len(records)} results whose inputs are unchanged:", *records)

    def add_flaky(self, name: str) -> None:
        remark = f"{self.rows[name].remark} FLAKY".strip()
        self.rows[name] = self.rows[name]._replace(remark=remark)
        self.notices.append(
            f"{name} is FLAKY: it failed and then passed with the same inputs;"
            f" see {name}.failed.log"
        )

    def add(self, result: Result) -> Counts:
        step = result.step
        text = result.log.read_text(errors="replace") if result.log else ""
        if result.skipped_for:
            counts = self.skipped(result)
        elif step.is_optional and result.failure:
            counts = Counts()
            print(f"{step.name}: FAILED\n{text}", end="")
            self.notices += text.splitlines()[-1:]
        else:
            counts = self.finished(result, text)
        self.rows[step.name] = Row(counts, result.seconds, result.processor_seconds)
        return counts

    def skipped(self, result: Result) -> Counts:
        if not result.step.count:
            return Counts()
        line = f"{result.step.name}: SKIPPED, because {' and '.join(result.skipped_for)} failed"
        print(line)
        (self.problems if self.skips_fail else self.notices).append(line)
        return Counts(skipped=1)

    def finished(self, result: Result, text: str) -> Counts:
        step = result.step
        counts, reason = judge(result, text)
        is_bad = counts.failed or (self.skips_fail and counts.skipped)
        verdict = ("FAILED" if is_bad else "ok") + (f", {counts}" if step.count else "")
        times = f"{result.seconds:.0f} s ({result.processor_seconds:.0f} CPU s)"
        print(f"{step.name}: {verdict} in {times}{': ' if reason else ''}{reason}")
        if is_bad:
            summary = f"{counts.failed} failed" if counts.failed else "skipped a test"
            names = failures(text)[:NAMES_MAX] or [reason or summary]
            self.problems += [f"{step.name}: {name[:200]}" for name in names]
            if result.log:
                print(f"--- {step.command}\n--- from {result.log}", *excerpt(text), "---", sep="\n")
        elif counts.skipped:
            skips = [line for line in text.splitlines() if line[:4].lower() == "skip"]
            print(*(f"    {line}" for line in skips), sep="\n")
        return counts

    def summarize(self, seconds: float, processor_seconds: float) -> None:
        rows = [*sorted(self.rows.items()), ("all", Row(self.counts, seconds, processor_seconds))]
        width = max(len(name) for name, _ in rows)
        print(f"\n{'step':<{width}}", *(f"{title:>8}" for title in COLUMNS))
        for name, row in rows:
            cells = (f"{n:>8.0f}" for n in (*row.counts, row.seconds, row.processor_seconds))
            print(" ".join([f"{name:<{width}}", *cells, "", row.remark]).rstrip())
        if lines := self.notices + self.problems:
            print("", *lines, sep="\n")
        if self.skips_fail and self.counts.skipped:
            print("\nA skipped test is a failure when CI=true.")
        print(f"\n{self.counts}")
