"""Runs steps side by side, each after those that it needs.

Most suites wait for real timers, while compilers and the simulator compute. So each kind has its
own places, and computing steps yield the processor to waiting ones.
"""

from __future__ import annotations

import contextlib
import os
import signal
import subprocess
import time
from collections.abc import Callable, Generator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from .counts import Counts

# Ends a suite that hangs, in time for CI to report which one.
LIMIT_SECONDS = 3600
# With slow tests, the longest suite needs about half of this on two busy cores.
SLOW_LIMIT_SECONDS = 7200
PROGRESS_SECONDS = 60
POLL_SECONDS = 0.2
NICENESS = 10


@dataclass(frozen=True)
class Step:
    """A shell command that builds something, or a suite."""

    name: str
    command: str
    # Names of the steps that must have succeeded.
    after: str = ""
    # Reads the log of a suite. A step without it is a build, and has no time limit.
    count: Callable[[str], Counts | None] | None = None
    computes: bool = False
    # Steps that name the same thing do not overlap, such as those that lock one folder of cargo.
    holds: str = ""
    # The suite mostly compiles, so it has no time limit either.
    compiles: bool = False


@dataclass(frozen=True)
class Result:
    step: Step
    seconds: float
    # Why the step failed, or nothing if it ended with status 0.
    failure: str
    log: Path | None
    processor_seconds: float = 0


def processor_seconds() -> float:
    """Processor time of all processes that have ended and were waited for."""
    times = os.times()
    return times.children_user + times.children_system


class Running:
    """The process of a step, with all processes that it starts."""

    def __init__(self, step: Step, log: Path, env: Mapping[str, str]) -> None:
        self.step, self.log, self.start = step, log, time.monotonic()
        nice = ["nice", "-n", str(NICENESS)] if step.computes else []
        with log.open("wb") as output:
            self.process = subprocess.Popen(
                [*nice, "bash", "-c", step.command],
                env=env,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=subprocess.STDOUT,
                # Not a session, because Linux ignores niceness between sessions.
                preexec_fn=os.setpgrp,  # noqa: PLW1509 (this program has no threads)
            )

    def result(self, limit: float) -> Result | None:
        seconds, used = time.monotonic() - self.start, processor_seconds()
        if (status := self.process.poll()) is not None:
            failure = f"exit status {status}" if status else ""
        elif self.step.count and not self.step.compiles and seconds > limit:
            self.end()
            failure = f"did not end within {limit:.0f} s"
        else:
            return None
        return Result(self.step, seconds, failure, self.log, processor_seconds() - used)

    def end(self) -> None:
        for sign in signal.SIGTERM, signal.SIGKILL:
            with contextlib.suppress(ProcessLookupError, subprocess.TimeoutExpired):
                os.killpg(self.process.pid, sign)
                self.process.wait(timeout=5)


def has_place(step: Step, running: Sequence[Running]) -> bool:
    others = [each.step for each in running]
    if step.holds and any(other.holds == step.holds for other in others):
        return False
    cores = len(os.sched_getaffinity(0))
    places = cores if step.computes else cores + 1
    return sum(other.computes == step.computes for other in others) < places


def run(
    steps: Sequence[Step], logs: Path, env: Mapping[str, str], limit: float = LIMIT_SECONDS
) -> Generator[Result, None, None]:
    """Yields the result of each step as it ends. Earlier steps of the list start first."""
    waiting, began = list(steps), time.monotonic()
    running: list[Running] = []
    succeeded: dict[str, bool] = {}
    next_progress = began + PROGRESS_SECONDS
    try:
        while waiting or running:
            for step in list(waiting):
                needed = step.after.split()
                if broken := [name for name in needed if succeeded.get(name) is False]:
                    waiting.remove(step)
                    succeeded[step.name] = False
                    yield Result(step, 0, f"did not run without {', '.join(broken)}", None)
                elif all(name in succeeded for name in needed) and has_place(step, running):
                    waiting.remove(step)
                    running.append(Running(step, logs / f"{step.name}.log", env))
            time.sleep(POLL_SECONDS)
            for each in list(running):
                if result := each.result(limit):
                    running.remove(each)
                    succeeded[each.step.name] = not result.failure
                    yield result
            if running and time.monotonic() > next_progress:
                next_progress += PROGRESS_SECONDS
                names = ", ".join(each.step.name for each in running)
                print(f"    after {time.monotonic() - began:.0f} s, running: {names}", flush=True)
    finally:
        for each in running:
            each.end()
