"""Compares the results of a release's tests with the list of expected differences."""

from collections.abc import Collection, Iterator
from pathlib import Path
from typing import NamedTuple

import tomlkit

from released_tests import Result

FILE = Path(__file__).with_name("differences.toml")
# The only changes that a release does not promise to avoid.
CATEGORIES = (
    "message text",
    "private name",
    "formerly refused input",
    "corrected result",
    "library size",
)


class Difference(NamedTuple):
    part: str
    test: str
    output: str
    category: str
    reason: str


def parse(text: str, parts: Collection[str]) -> list[Difference]:
    """Raises ValueError for an entry that is incomplete or has no valid category."""
    found = []
    for entry in tomlkit.parse(text).unwrap().get("difference", []):
        where = f"{FILE.name}, test {entry.get('test')!r}"
        if entry.keys() != set(Difference._fields) or not all(map(str.strip, entry.values())):
            raise ValueError(f"{where}: give exactly {', '.join(Difference._fields)}")
        if entry["part"] not in parts:
            raise ValueError(f"{where}: the part must be one of {', '.join(parts)}")
        if entry["category"] not in CATEGORIES:
            raise ValueError(
                f"{where}: the category must be one of {', '.join(CATEGORIES)},"
                f" got {entry['category']!r}. Any other difference is a breaking change"
            )
        found.append(Difference(**entry))
    return found


def judge(results: list[Result], listed: list[Difference], is_complete: bool) -> Iterator[Result]:
    """Turns expected failures into passes, and differences that do not occur into failures.

    `is_complete` means that no filter was used, so every listed test must have a result.
    """
    expected = {each.test: each for each in listed}
    for result in results:
        difference = expected.get(result.test)
        if difference is None or result.outcome == "skipped":
            yield result
        elif result.outcome == "passed":
            yield Result(result.test, "failed", f"It passes, so remove it from {FILE.name}.")
        elif difference.output in result.output:
            yield Result(result.test, "passed", f"Expected difference: {difference.reason}")
        else:
            note = f"{FILE.name} expects another failure: {difference.output!r}"
            yield Result(result.test, "failed", f"{result.output}\n{note}")
    if is_complete:
        for test in sorted(expected.keys() - {each.test for each in results}):
            yield Result(test, "failed", f"It did not fail, so remove it from {FILE.name}.")
    if all(each.outcome == "skipped" for each in results):
        yield Result("(all)", "failed", "No test ran.")
