"""Stores each suite's outcome under a hash of everything that can change it."""

from __future__ import annotations

import hashlib
import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path

from .inputs import Sources
from .step import Step

# The environment variables that select tests or seeds, or that configure a compiler or runtime.
VARIABLES = re.compile(
    r"(ACTORS|CARGO|CGO|CLUSTER_GOSSIP|DOTNET|GOSSIP|GUEST|NODE|PYTEST|PROPTEST|SIM|TEST)_\w+"
    r"|(GO|PYTHON|RUST)\w+|\w+_(SEED|SECONDS|OPTIONS)|\w*FLAGS"
    r"|ADVISORIES|BINUTILS|CC|CXX|CHROMIUM|DASHBOARD_CLI|MALLOC_ARENA_MAX|PLATFORMS|RELOADS"
    r"|ROLLOUTS|ROUNDS|SCREENSHOTS|STRIP|UI_FROM_SOURCE"
)


@dataclass(frozen=True)
class Record:
    """What is known about a suite with one set of inputs."""

    # The number of tests in the last run if that run passed, and otherwise 0.
    passed: int = 0
    has_failed: bool = False

    @property
    def is_flaky(self) -> bool:
        return self.has_failed and self.passed > 0


def key(
    steps: Sequence[Step],
    sources: Sources,
    versions: Mapping[str, str | None],
    env: Mapping[str, str],
) -> str:
    """The key of a suite. `steps` are the suite and its builds, and `versions` their tools."""
    parts = {
        "commands": sorted(step.command for step in steps),
        "files": sources.digest(" ".join(step.reads for step in steps)),
        "tools": versions,
        "variables": {name: text for name, text in env.items() if VARIABLES.fullmatch(name)},
    }
    return hashlib.sha256(json.dumps(parts, sort_keys=True).encode()).hexdigest()


class Store:
    """Old records stay, so that undoing a change makes their results valid again."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory

    def path(self, name: str, key: str) -> Path:
        return self.directory / name / f"{key}.json"

    def read(self, name: str, key: str) -> Record:
        try:
            return Record(**json.loads(self.path(name, key).read_text("utf-8")))
        except OSError, ValueError, TypeError:
            return Record()

    def write(self, name: str, key: str, passed: int) -> Record:
        """Records a pass of this many tests, or a failure if `passed` is 0."""
        record = Record(passed, has_failed=not passed or self.read(name, key).has_failed)
        path = self.path(name, key)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(json.dumps(asdict(record)), "utf-8")
        return record
