"""Runs steps in parallel, each after the steps that it needs.

Most suites wait for real timers, while compilers and the simulator compute. So each kind has its
own slots, and computing steps yield the CPU to waiting ones.
"""

from __future__ import annotations

import contextlib
import os
import shutil
import signal
import subprocess
import time
from collections.abc import Generator, Mapping, Sequence
from pathlib import Path

from .step import Result, Step

# Ends a suite that hangs, in time for CI to report which one.
LIMIT_SECONDS = 3600
PROGRESS_SECONDS = 60
POLL_SECONDS = 0.1
NICENESS = 10


def processor_seconds() -> float:
    """CPU time of all processes that have exited and were waited for."""
    times = os.times()
    return times.children_user + times.children_system


class Running:
    """The process of a step, with all processes that it starts."""

    def __init__(self, step: Step, log: Path, env: Mapping[str, str]) -> None:
        self.step, self.log, self.start = step, log, time.monotonic()
        # The time limit counts from here.
        self.unhindered_since = self.start
        nice = ["nice", "-n", str(NICENESS)] if step.computes else []
        # Nodes save their values, which must reach neither the user's home nor the next run.
        state = log.with_suffix(".state").absolute()
        shutil.rmtree(state, ignore_errors=True)
        with log.open("wb") as output:
            self.process = subprocess.Popen(
                [*nice, "bash", "-c", step.command],
                env={**env, "TEST_STEP": step.name, "XDG_STATE_HOME": str(state)},
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=subprocess.STDOUT,
                # Not a session, because Linux ignores niceness between sessions.
                preexec_fn=os.setpgrp,  # noqa: PLW1509 (no other thread is running)
            )
        # If the runner is killed, this pipe closes and ends the step. Otherwise the step would
        # still be running when the next run starts it again.
        self.guard = subprocess.Popen(
            ["bash", "-c", f"read -r; kill -TERM -- -{self.process.pid}"],
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
        )

    def result(self, limit: float) -> Result | None:
        seconds, used = time.monotonic() - self.start, processor_seconds()
        if (status := self.process.poll()) is not None:
            failure = f"exit status {status}" if status else ""
            self.dismiss_guard()
        elif self.step.count and time.monotonic() - self.unhindered_since > limit:
            self.end()
            failure = f"did not end within {limit:.0f} s"
        else:
            return None
        return Result(self.step, seconds, failure, self.log, processor_seconds() - used)

    def dismiss_guard(self) -> None:
        self.guard.kill()
        self.guard.communicate()

    def end(self) -> None:
        for sign in signal.SIGTERM, signal.SIGKILL:
            with contextlib.suppress(ProcessLookupError, subprocess.TimeoutExpired):
                os.killpg(self.process.pid, sign)
                self.process.wait(timeout=5)
        self.dismiss_guard()


def has_slot(step: Step, running: Sequence[Running]) -> bool:
    others = [each.step for each in running]
    if step.holds and any(other.holds == step.holds for other in others):
        return False
    cores = len(os.sched_getaffinity(0))
    slots = cores if step.computes else cores + 1
    return sum(other.computes == step.computes for other in others) < slots


def postpone_limits(running: Sequence[Running]) -> None:
    """Beside a waiting step, a computing step may get almost no CPU time, and must not time out."""
    if not all(each.step.computes for each in running):
        for each in running:
            if each.step.computes:
                each.unhindered_since = time.monotonic()


def blocked(step: Step, needed: Sequence[Result]) -> Result | None:
    """The result of a step that cannot run, given the results of the steps that it needs."""
    failed = [each.step for each in needed if each.failure]
    if broken := [each.name for each in failed if not each.is_optional]:
        return Result(step, failure=f"did not run without {', '.join(broken)}")
    missing = [each.name for each in failed]
    missing += [name for each in needed for name in each.skipped_for]
    return Result(step, skipped_for=tuple(dict.fromkeys(missing))) if missing else None


def run(
    steps: Sequence[Step], logs: Path, env: Mapping[str, str], limit: float = LIMIT_SECONDS
) -> Generator[Result]:
    """Yields the result of each step as it ends. Earlier steps of the list start first."""
    waiting, began = list(steps), time.monotonic()
    running: list[Running] = []
    results: dict[str, Result] = {}
    next_progress = began + PROGRESS_SECONDS
    try:
        while waiting or running:
            for step in list(waiting):
                if not results.keys() >= set(step.after.split()):
                    continue
                if result := blocked(step, [results[name] for name in step.after.split()]):
                    waiting.remove(step)
                    results[step.name] = result
                    yield result
                elif has_slot(step, running):
                    waiting.remove(step)
                    running.append(Running(step, logs / f"{step.name}.log", env))
            time.sleep(POLL_SECONDS)
            postpone_limits(running)
            for each in list(running):
                if result := each.result(limit):
                    running.remove(each)
                    results[each.step.name] = result
                    yield result
            if running and time.monotonic() > next_progress:
                next_progress += PROGRESS_SECONDS
                names = ", ".join(each.step.name for each in running)
                print(f"    after {time.monotonic() - began:.0f} s, running: {names}", flush=True)
    finally:
        for each in running:
            each.end()
