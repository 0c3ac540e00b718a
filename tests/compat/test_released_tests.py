"""The rules of run_released_tests.py. test_guards.py shows that it notices a break."""

import os
import subprocess
import sys

import pytest

from checkout import HERE
from released_tests import Result, differences
from released_tests.runners import RUNNERS

ENTRY = """
    [[difference]]
    part = "go"
    test = "listed"
    output = "old text"
    category = "message text"
    reason = "The message names the value."
"""
OTHER = Result("other", "passed")


def test_committed_list_is_valid():
    differences.parse(differences.FILE.read_text(), RUNNERS)


@pytest.mark.parametrize(
    "text, replacement, message",
    [
        ("message text", "new default", "category must be"),
        ('"go"', '"perl"', "part must be"),
        ("The message names the value.", " ", "give exactly"),
        ("output =", "#", "give exactly"),
    ],
)
def test_invalid_entry_is_refused(text, replacement, message):
    with pytest.raises(ValueError, match=message):
        differences.parse(ENTRY.replace(text, replacement), RUNNERS)


@pytest.mark.parametrize(
    "results, is_complete, failed",
    [
        ([Result("listed", "failed", "no old text"), OTHER], True, []),
        ([Result("listed", "failed", "a crash")], True, ["listed"]),
        ([Result("listed", "passed")], False, ["listed"]),
        ([Result("other", "failed", "no old text")], False, ["other"]),
        ([OTHER], True, ["listed"]),
        ([OTHER], False, []),
        ([], False, ["(all)"]),
        ([Result("other", "skipped")], False, ["(all)"]),
    ],
)
def test_only_the_listed_failure_passes(results, is_complete, failed):
    judged = differences.judge(results, differences.parse(ENTRY, RUNNERS), is_complete)
    assert [each.test for each in judged if each.outcome == "failed"] == failed


def test_missing_history_is_reported(tmp_path):
    words, env = [sys.executable, HERE / "run_released_tests.py"], {**os.environ}
    env["GIT_DIR"] = str(tmp_path)
    output = subprocess.check_output(words, env=env, text=True)
    assert "NOT CHECKED" in output
    assert output.endswith("0 passed, 0 failed, 1 skipped\n")


def outcomes(part, root, files):
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    return {each.test: each.outcome for each in RUNNERS[part](root, "")}


@pytest.mark.slow
def test_python_file_that_cannot_be_imported_does_not_stop_the_others(tmp_path):
    files = {
        "bindings/python/tests/test_private.py": "from os import _removed",
        "bindings/python/tests/test_public.py": "def test_it(): pass",
    }
    wanted = {"test_private.py": "failed", "test_public.py::test_it": "passed"}
    assert outcomes("python", tmp_path, files) == wanted


@pytest.mark.slow
def test_node_file_that_cannot_be_imported_does_not_stop_the_others(tmp_path):
    files = {
        "bindings/node/tests/private.test.mjs": 'import "./removed.js";',
        "bindings/node/tests/public.test.mjs": 'import test from "node:test"; test("it", () => {});',
    }
    wanted = {"private.test.mjs": "failed", "public.test.mjs::it": "passed"}
    assert outcomes("node", tmp_path, files) == wanted


@pytest.mark.slow
def test_go_compile_error_and_panic_are_reported(tmp_path):
    head = 'package it\nimport "testing"\n'
    files = {
        "bindings/go/go.mod": "module example.test/it\ngo 1.24",
        "bindings/go/a_test.go": head + "func TestPrivate(t *testing.T) { removed() }",
        "bindings/go/b_test.go": head + "func TestPublic(t *testing.T) {}",
        "bindings/go/c_test.go": head + "func TestCrash(t *testing.T) { panic(1) }",
    }
    assert outcomes("go", tmp_path, files) == {
        "go/a_test.go": "failed",
        "it::TestPublic": "passed",
        "it::TestCrash": "failed",
        "(aborted)": "failed",
    }
