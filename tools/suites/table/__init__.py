"""The builds and suites of `make test`, `make test-all` and `make test-release`.

Each level runs the suites of the level below without their filters, and adds more. So a test that
`make test` leaves out cannot get lost. Scripts have their filter inside, and read TEST_ALL.

A suite should take at most about five minutes, because an interruption loses its work. Split a
longer suite with `shards`. The `reads` of a suite and of its builds must cover every file that can
change its result.
"""

from __future__ import annotations

from collections.abc import Sequence

from ..step import Step
from .builds import builds
from .fast import across_languages, bindings, linters, repository, rust
from .parts import Level
from .slow import compatibility, deployments, manual, release_checks, search, slow_checks

__all__ = ["Level", "owned_files", "preparation", "steps", "suites"]


def suites(level: Level, names: Sequence[str] = ()) -> list[Step]:
    """The suites of a level, or those with these names. Long suites come first.

    `lint` also selects `lint-go`, and `netns` selects `netns.1`, unless a suite has that very name.
    """
    found = rust(level) + bindings(level) + across_languages(level) + linters(level) + repository()
    if level >= Level.FULL:
        found = [*deployments(), *compatibility(), *found, *slow_checks(), *manual(), search()]
    if level >= Level.RELEASE:
        found += release_checks()
    prefixes = tuple(f"{name}-" for name in set(names) - {suite.suite for suite in found})
    return [
        suite
        for suite in found
        if not names or {suite.name, suite.suite} & set(names) or suite.name.startswith(prefixes)
    ]


def steps(level: Level) -> list[Step]:
    """All suites of a level, after the builds that any level has."""
    return builds() + suites(level)


def owned_files() -> list[str]:
    """The patterns of the files that only some suites read. All other files count for all."""
    patterns = {pattern for step in steps(Level.RELEASE) for pattern in step.reads.split()}
    # A key covers the commands and tool versions that these files define.
    patterns |= {"tools/suites/table/", "tools/toolchain/", "tools/setup/"}
    # No suite builds the documentation site.
    patterns |= {"tools/docs/"}
    return [pattern for pattern in patterns if not pattern.startswith("*")]


def preparation(steps: Sequence[Step]) -> list[Step]:
    """The builds among these steps, and a step that needs the tools of the suites."""
    tools = " ".join(
        step.tools for step in steps if step.count and not step.name.startswith("lint")
    )
    return [*(step for step in steps if not step.count), Step("tools", "true", tools=tools)]
