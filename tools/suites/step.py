"""What the runner executes, and what comes of it."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from .counts import Counts


@dataclass(frozen=True)
class Step:
    """A shell command that installs a tool, builds something, or runs a suite.

    The lists in this class are strings of words.
    """

    name: str
    command: str
    # The steps that must have succeeded.
    after: str = ""
    # The tools that the command needs, from tools/toolchain/catalog.py.
    tools: str = ""
    # The files that can change a suite's result. See inputs.py for the patterns.
    reads: str = ""
    # Reads the log of a suite. Other steps have no counts and no time limit.
    count: Callable[[str], Counts | None] | None = None
    # The step keeps a core busy, whereas other steps mostly wait for timers.
    computes: bool = False
    # Steps that hold the same resource do not overlap.
    holds: str = ""
    # If this step fails, the steps that need it are skipped instead of failed.
    is_optional: bool = False

    @property
    def suite(self) -> str:
        """The name without the number of a shard: `netns` for `netns.2`."""
        return self.name.partition(".")[0]


@dataclass(frozen=True)
class Result:
    step: Step
    seconds: float = 0
    # Why the step failed. Empty if it exited with status 0 or was skipped.
    failure: str = ""
    log: Path | None = None
    processor_seconds: float = 0
    # The failed optional steps that kept this step from running.
    skipped_for: tuple[str, ...] = ()
