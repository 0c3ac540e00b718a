"""The runner starts each step after its builds, loses no failure, and limits only suites."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from suites import schedule, table
from suites.counts import Counts, closing_line
from suites.inputs import Sources, select
from suites.plan import tools_of, with_needed
from suites.report import excerpt, judge
from suites.step import Result, Step
from suites.table import Level
from support.waiting import until
from toolchain import catalog

ROOT = Path(__file__).resolve().parents[2]


def failures(folder, *steps, limit=60):
    env = {**os.environ, "HERE": str(folder)}
    return {each.step.name: each.failure for each in schedule.run(steps, folder, env, limit)}


def test_time_limit_ends_a_suite_but_no_build(tmp_path):
    steps = Step("build", "sleep 1"), Step("suite", "sleep 600", "build", count=closing_line)
    assert failures(tmp_path, *steps, limit=0) == {"build": "", "suite": "did not end within 0 s"}


def test_time_limit_of_a_computing_suite_starts_when_it_has_the_cpu(tmp_path):
    other = Step("other", "sleep 3")
    hangs = Step("hangs", "sleep 600", count=closing_line, computes=True)
    results = failures(tmp_path, other, hangs, limit=1)
    assert list(results.items()) == [("other", ""), ("hangs", "did not end within 1 s")]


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


@pytest.mark.parametrize("sign", [signal.SIGINT, signal.SIGKILL], ids=lambda sign: sign.name)
def test_step_does_not_outlive_the_runner(tmp_path, sign):
    code = """
import os, pathlib, signal
from suites import schedule, step
signal.signal(signal.SIGINT, signal.default_int_handler)
command = "trap 'touch ended' TERM; sleep 60 & sleep 0.5; touch started; wait"
list(schedule.run([step.Step("a", command)], pathlib.Path(), os.environ))
"""
    env = {**os.environ, "PYTHONPATH": str(ROOT / "tools")}
    with subprocess.Popen([sys.executable, "-c", code], cwd=tmp_path, env=env) as runner:
        until("the step runs", (tmp_path / "started").exists)
        runner.send_signal(sign)
    until("the step has ended", (tmp_path / "ended").exists)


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


def test_excerpt_shows_why_a_rust_test_failed():
    passed = ["test b ... ok"] * 500
    log = ["test a ... FAILED", *passed, "failures:", "---- a stdout ----", "the reason", *passed]
    assert "the reason" in excerpt("\n".join(log))


@pytest.mark.parametrize("level", Level)
def test_table_names_only_existing_builds_tools_and_files(level):
    steps = table.steps(level)
    assert len({step.name for step in steps}) == len(steps)
    assert with_needed([step.name for step in steps], steps) == steps
    assert all(map(catalog.tool, tools_of(steps)))
    files = Sources(ROOT, []).files
    patterns = {pattern for step in steps for pattern in step.reads.split()}
    assert [each for each in patterns if each[0] != "*" and not select(files, [each])] == []


def test_each_program_of_rust_tests_is_in_a_suite():
    commands = " ".join(f"{suite.command} " for suite in table.suites(Level.FAST))
    programs = [main.parent.name for main in ROOT.glob("tests/*/main.rs")]
    programs += [file.stem for file in ROOT.glob("tests/*.rs")]
    programs += [file.stem for file in ROOT.glob("cli/tests/*.rs")]
    assert programs and not [name for name in programs if f"--test {name} " not in commands]
    assert "-p gossip-protocol-tests " in commands


def test_each_pytest_module_is_in_a_suite():
    modules = select(Sources(ROOT, []).files, ["*/test_*.py"])
    reads = " ".join(suite.reads for suite in table.suites(Level.RELEASE)).split()
    assert modules and modules <= select(modules, [each for each in reads if each != "*"])


def test_each_compatibility_module_is_named_in_a_command():
    """These suites read each other's modules, so the check above would miss a new module."""
    words = " ".join(suite.command for suite in table.suites(Level.FULL)).split()
    modules = {path.relative_to(ROOT).as_posix() for path in ROOT.glob("tests/compat/test_*.py")}
    assert modules and modules <= set(words)


@pytest.mark.parametrize("count", [2, 3])
def test_shards_run_each_test_once(count):
    def collected(**variables):
        command = [sys.executable, "-m", "pytest", "-q", "--collect-only", __file__]
        text = subprocess.check_output(command, env={**os.environ, **variables}, text=True)
        return sorted(line for line in text.splitlines() if "::" in line)

    shards = [collected(TEST_SHARD=f"{k + 1}/{count}") for k in range(count)]
    assert all(shards) and sorted(name for shard in shards for name in shard) == collected()
