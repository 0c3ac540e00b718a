"""Reads from the output of a suite how many tests passed, and which ones failed."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import NamedTuple


class Counts(NamedTuple):
    passed: int = 0
    failed: int = 0
    skipped: int = 0

    def __str__(self) -> str:
        return f"{self.passed} passed, {self.failed} failed, {self.skipped} skipped"


def total(all_counts: Iterable[Counts]) -> Counts:
    return Counts(*map(sum, zip(*all_counts)))


def closing_line(text: str) -> Counts | None:
    """Reads the last line "N passed, N failed, N skipped"."""
    found = re.findall(r"^(\d+) passed, (\d+) failed, (\d+) skipped$", text, re.MULTILINE)
    return Counts(*map(int, found[-1])) if found else None


def cargo(text: str) -> Counts | None:
    """Adds up the line "test result:" of each program.

    Ignored tests are not skipped ones: `make test-all` runs them.
    """
    found = re.findall(r"^test result: \w+\. (\d+) passed; (\d+) failed", text, re.MULTILINE)
    return total(Counts(*map(int, line)) for line in found) if found else None


def pytest(text: str) -> Counts | None:
    """Reads pytest's last line, "3 failed, 2 passed, 1 skipped in 4.00s"."""
    found = re.findall(r"^=*\s*((?:\d+ \w+(?:, )?)+) in [\d.]+s", text, re.MULTILINE)
    if not found:
        return None
    number = {kind: int(n) for n, kind in re.findall(r"(\d+) (\w+)", found[-1])}
    columns = ("passed", "xpassed"), ("failed", "error", "errors"), ("skipped", "xfailed")
    return Counts(*(sum(number.get(kind, 0) for kind in kinds) for kinds in columns))


def mypy(text: str) -> Counts | None:
    """Counts one test per run of mypy, which ends with "Success: ..." or "Found N errors ..."."""
    good = len(re.findall(r"^Success: ", text, re.MULTILINE))
    bad = len(re.findall(r"^Found \d+ error", text, re.MULTILINE))
    return Counts(good, bad) if good or bad else None


def failures(text: str) -> list[str]:
    """Finds the lines that name a failed test, in the forms of all suites."""
    form = r"^(?:(?:FAILED|FAIL|ERROR|--- FAIL)\b.*|test .* \.\.\. FAILED)$"
    return list(dict.fromkeys(re.findall(form, text, re.MULTILINE)))
