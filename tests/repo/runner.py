"""tools/test.py runs each step after its builds, loses no failure, and limits only suites."""

import os
import runpy
import sys
from pathlib import Path

import pytest

TOOLS = Path(__file__).resolve().parents[2] / "tools"
sys.path.append(str(TOOLS))

from suites import schedule, table
from suites.counts import Counts, closing_line
from suites.schedule import Result, Step

RUNNER = runpy.run_path(str(TOOLS / "test.py"))
judge, excerpt, budget_notice = RUNNER["judge"], RUNNER["excerpt"], RUNNER["budget_notice"]


def failures(folder, *steps, limit=60):
    env = {**os.environ, "HERE": str(folder)}
    return {each.step.name: each.failure for each in schedule.run(steps, folder, env, limit)}


def test_time_limit_ends_a_suite_but_no_build(tmp_path):
    build, suite = Step("build", "sleep 1"), Step("suite", "sleep 600", "build", closing_line)
    assert failures(tmp_path, build, suite, limit=0) == {
        "build": "",
        "suite": "did not end within 0 s",
    }


def test_failed_build_fails_only_the_steps_that_need_it(tmp_path):
    steps = Step("build", "exit 3"), Step("needs", "true", "build"), Step("other", "true")
    assert failures(tmp_path, *steps) == {
        "build": "exit status 3",
        "needs": "did not run without build",
        "other": "",
    }


def test_steps_overlap(tmp_path):
    meet = "touch $HERE/{0}; until test -e $HERE/{1}; do sleep 0.1; done"
    steps = [Step(a, meet.format(a, b), count=closing_line) for a, b in ("ab", "ba")]
    assert failures(tmp_path, *steps) == {"a": "", "b": ""}


def test_steps_that_hold_the_same_thing_do_not_overlap(tmp_path):
    steps = [Step(name, "mkdir $HERE/x && sleep 0.5 && rmdir $HERE/x", holds="x") for name in "ab"]
    assert failures(tmp_path, *steps) == {"a": "", "b": ""}


@pytest.mark.parametrize(
    "failure, output, counts",
    [
        ("", "2 passed, 0 failed, 0 skipped", Counts(2, 0)),
        ("exit status 1", "2 passed, 3 failed, 0 skipped", Counts(2, 3)),
        ("exit status 1", "2 passed, 0 failed, 0 skipped", Counts(2, 1)),
        ("", "0 passed, 0 failed, 0 skipped", Counts(0, 1)),
        ("", "no count", Counts(0, 1)),
    ],
)
def test_broken_suite_counts_as_a_failure(failure, output, counts):
    result = Result(Step("suite", "", count=closing_line), 0, failure, None)
    assert judge(result, output)[0] == counts


@pytest.mark.parametrize("passed_after", [0, 59, 500])
def test_excerpt_shows_why_a_test_failed_and_the_end(passed_after):
    log = ["early"] + ["ok"] * 500 + ["the reason", "--- FAIL: TestA"] + ["ok"] * passed_after
    shown = excerpt("\n".join([*log, "the end"]))
    assert [shown.count(line) for line in ("early", "the reason", "the end")] == [0, 1, 1]


@pytest.mark.parametrize("everything", [False, True])
def test_each_suite_comes_with_its_builds(everything):
    for suite in table.suites(everything):
        steps = table.steps([suite.name], everything)
        needed = {suite.name, *(name for step in steps for name in step.after.split())}
        assert {step.name for step in steps} == needed


def test_run_above_the_budget_gets_a_notice():
    assert budget_notice(15 * 60) == ""
    assert "16.5 minutes; the budget is 15" in budget_notice(16.5 * 60)


def test_each_program_of_rust_tests_is_in_a_suite():
    commands = " ".join(suite.command for suite in table.suites(True))
    programs = [main.parent.name for main in TOOLS.parent.glob("tests/*/main.rs")]
    programs += [file.stem for file in TOOLS.parent.glob("tests/*.rs")] + ["protocol"]
    programs += [file.stem for file in TOOLS.parent.glob("cli/tests/*.rs")]
    assert programs and not [name for name in programs if f"--test {name} " not in commands]
