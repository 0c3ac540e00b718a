"""Each linter of tools/lint/linters.py accepts a good file and refuses a bad one."""

import shutil
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
WORK = ROOT / "build" / "linted"
GO = "package p\n\n// Is returns b.\nfunc Is(b bool) bool { return %s }\n"
C = "int twice(int x) {\n    int *p = %s;\n    return *p * 2;\n}\n"
CS = "namespace P;\n\ninternal static class C\n{\n    internal static int[] None() => %s;\n}\n"
# linter, file, good text, bad text
CASES = [
    ("ruff_check", "a.py", "A = 1\n", "import os\n"),
    ("ruff_format", "a.py", "A = 1\n", "A=1\n"),
    ("mypy", "a.py", "def f() -> None:\n    pass\n", "def f():\n    pass\n"),
    ("shellcheck", "script", '#!/bin/sh\nls "$1"\n', "#!/bin/sh\nls $1\n"),
    ("eslint", "a.mjs", "export const a = 1;\n", "export const a = b;\n"),
    ("prettier", "a.mjs", "export const a = 1;\n", "export const a=1\n"),
    ("staticcheck", "a.go", GO % "b", GO % "b == true"),
    ("clang_tidy", "a.c", C % "&x", C % "0"),
    ("clang_tidy", "a.hpp", C % "&x", C % "nullptr"),
    ("dotnet_format", "a.cs", CS % "new int[1]", CS % "new int[0]"),
    ("dotnet_format", "a.cs", CS % "new int[1]", CS % "new  int[1]"),
    ("dotnet_format", "a.cs", CS % "new int[1]", CS % 'new int[int.Parse("1")]'),
]


@pytest.fixture(autouse=True)
def empty_folder():
    shutil.rmtree(WORK, ignore_errors=True)
    (WORK / "tests").mkdir(parents=True)
    (WORK / "go.mod").write_text("module p\n\ngo 1.27\n")


def failing_linters(name, text):
    (WORK / name).write_text(text)
    command = [ROOT / "tools" / "lint" / "linters.py", WORK / name]
    done = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)
    print(done.stdout)
    failing = [line[8:] for line in done.stdout.splitlines() if line.startswith("FAILED: ")]
    assert done.returncode == bool(failing)
    return failing


@pytest.mark.slow
@pytest.mark.parametrize("linter, name, good, bad", CASES, ids=[case[0] for case in CASES])
def test_linter_tells_good_from_bad(linter, name, good, bad):
    assert failing_linters(name, good) == []
    assert failing_linters(name, bad) == [linter]


def test_tests_need_no_types_but_are_linted():
    assert failing_linters("tests/a.py", "def f():\n    pass\n") == []
    assert failing_linters("tests/a.py", "import os\n") == ["ruff_check"]


@pytest.mark.slow
def test_finding_in_another_file_of_a_go_package_is_not_reported():
    (WORK / "older.go").write_text("package p\n\nfunc unused() {}\n")
    assert failing_linters("a.go", GO % "b") == []
