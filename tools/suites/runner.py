"""One run of the test suites: reuses what has passed, and executes and records the rest."""

from __future__ import annotations

import contextlib
import shutil
import time
from collections.abc import Sequence
from pathlib import Path

from . import schedule
from .counts import Counts
from .plan import Plan
from .report import Report
from .step import Result


def record(plan: Plan, report: Report, result: Result, counts: Counts) -> None:
    """Stores the outcome of a suite that has run."""
    suite = result.step
    if changed := plan.changed(suite):
        report.notices.append(f"{suite.name} is not stored: {changed[0]} changed during the run")
    elif counts.failed:
        plan.record(suite, passed=0)
    # A suite that has skipped a test runs again, so that the skip stays visible.
    elif not counts.skipped and plan.record(suite, counts.passed).is_flaky:
        report.add_flaky(suite.name)


def run(plan: Plan, names: Sequence[str], logs: Path, is_ci: bool, reuse: bool) -> bool:
    """Runs the named steps. Returns whether all have passed."""
    began, report = time.monotonic(), Report(skips_fail=is_ci)
    reused = plan.reusable() if reuse and not is_ci else {}
    report.add_reused(reused)
    steps = plan.steps_for([name for name in names if name not in reused])
    print(f"Running {len(steps)} steps in parallel; their output is in {logs}")
    logs.mkdir(parents=True, exist_ok=True)
    with contextlib.closing(schedule.run(steps, logs, plan.env)) as results:
        for result in results:
            counts = report.add(result)
            if result.step.is_optional:
                plan.installed(result.step)
            elif result.step.count and result.log:
                if counts.failed:
                    # The next run overwrites the log, and a flaky failure may not come back.
                    shutil.copy(result.log, logs / f"{result.step.name}.failed.log")
                record(plan, report, result, counts)
    report.summarize(time.monotonic() - began, schedule.processor_seconds())
    return not report.problems
