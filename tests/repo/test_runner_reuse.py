"""The runner reuses a result exactly as long as nothing that could change it has changed."""

import os
import re
import subprocess
from dataclasses import replace
from pathlib import Path

import pytest
from suites import runner, table
from suites.counts import closing_line
from suites.inputs import Sources
from suites.plan import Plan, with_needed
from suites.step import Step
from suites.store import Store
from suites.table import Level
from toolchain import catalog
from toolchain.sources import System

ROOT = Path(__file__).resolve().parents[2]


def suite(name, script="true", **fields):
    command = f"echo {name} >>build/ran && {script} && echo 1 passed, 0 failed, 0 skipped"
    return Step(name, command, count=closing_line, **{"reads": f"{name}/", **fields})


class Project:
    """A small repository with the suites `a` and `b`, each of which reads its own directory."""

    def __init__(self, root):
        self.root, self.steps = root, [suite("a"), suite("b")]
        subprocess.run(["git", "init", "--quiet"], check=True)
        for name in ("a/data", "b/data", "build/ran"):
            self.write(name, "good")
        self.write(".gitignore", "/build")

    def write(self, name, text):
        (self.root / name).parent.mkdir(exist_ok=True)
        (self.root / name).write_text(text)

    def run(self, passes=True, is_ci=False, **variables):
        """Returns the names of the suites that were executed."""
        self.write("build/ran", "")
        sources = Sources(self.root, ["a/", "b/", "core/"])
        sources.touch_changed(self.root / "build/files.json")
        plan = Plan(self.steps, sources, Store(self.root / "build"), {**os.environ, **variables})
        names = [step.name for step in self.steps if step.count]
        assert runner.run(plan, names, self.root / "build", is_ci, reuse=True) == passes
        return "".join(sorted((self.root / "build/ran").read_text().split()))


@pytest.fixture
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setitem(catalog.GROUPS, "build", "")
    return Project(tmp_path)


def test_second_run_executes_nothing_and_says_so(project, capsys):
    assert [project.run(), project.run()] == ["ab", ""]
    out = capsys.readouterr().out
    assert "Reusing 2 results" in out and out.endswith("\n2 passed, 0 failed, 0 skipped\n")


def test_interrupted_run_resumes(project):
    def interrupt(_):
        raise KeyboardInterrupt

    # Holding the same resource makes `a` finish first.
    project.steps = [suite("a", holds="turn"), replace(suite("b", holds="turn"), count=interrupt)]
    with pytest.raises(KeyboardInterrupt):
        project.run()
    project.steps[1] = suite("b")
    assert project.run() == "b"


@pytest.mark.parametrize(
    "script, expected",
    [
        ("echo other >a/data", "a"),
        ("echo new >a/new", "a"),
        ("rm a/data", "a"),
        ("chmod +x a/data", "a"),
        ("mv a/data b/moved", "ab"),
        ("echo new >unlisted.toml", "ab"),
        ("touch a/data", ""),
        ("echo output >all.log", ""),
        ("echo text >a/README.md", ""),
    ],
)
def test_change_reruns_the_suites_that_read_it(project, script, expected):
    project.run()
    subprocess.run(["sh", "-c", script], check=True)
    assert project.run() == expected


def test_page_or_module_that_a_test_names_is_an_input(project):
    project.write("a/test_first.py", "from test_second import x")
    project.write("a/test_second.py", 'open("page.md")')
    project.steps[0] = suite("a", reads="a/ a/test_first.py")
    project.run()
    for name, expected in ("b/page.md", "a"), ("b/other.md", ""), ("a/test_third.py", ""):
        project.write(name, "text")
        assert project.run() == expected


def test_quoted_path_selects_only_that_page(project):
    project.write("a/test_first.py", 'open("../b/README.md")')
    project.write("a/other_test.go", '// See "README.md".')
    project.steps[0] = suite("a", reads="a/ a/test_first.py")
    project.run()
    for name, expected in ("b/README.md", "a"), ("core/README.md", ""):
        project.write(name, "text")
        assert project.run() == expected


@pytest.mark.parametrize("removal", ["rm bindings/cpp/header", "rm -r bindings/cpp"])
@pytest.mark.parametrize(
    "script, function, call",
    [
        ("tests/c/run.sh", "compile", "compile program touch out/ran"),
        ("bindings/csharp/build.sh", "is_new", "is_new out/ran bindings/cpp || touch out/ran"),
    ],
)
def test_build_script_notices_a_deleted_source(tmp_path, script, function, call, removal):
    definition = re.search(rf"(?ms)^{function}\(\) .*?^}}", (ROOT / script).read_text())[0]

    def build(change):
        """Returns whether the script compiles after this change."""
        variables = "root=. here=include out=out framework=include"
        commands = [variables, definition, change, call, "test out/ran -nt aged"]
        return subprocess.call(["bash", "-c", "\n".join(commands)], cwd=tmp_path) == 0

    directories = "out include bindings/cpp bindings/csharp tests/conformance/peers examples/demo"
    files = "aged bindings/cpp/header bindings/csharp/build.sh"
    age_all = "find . -exec touch -t 200001010000 {} +"
    assert build(f"mkdir -p {directories} && touch {files} && {age_all}")
    assert not build(age_all)
    assert build(removal)


def test_undone_change_makes_the_old_result_valid_again(project):
    project.run()
    project.write("a/data", "other")
    project.run()
    project.write("a/data", "good")
    assert project.run() == ""


def test_command_variable_and_tool_are_inputs(project, monkeypatch):
    version = project.root / "build/version"
    version.write_text("1")
    monkeypatch.setitem(catalog.TOOLS, "tool", System("", f"cat {version}"))
    project.steps[0] = suite("a", tools="tool")
    project.run()
    assert [project.run(SIM_SEED="7"), project.run(SSH_TTY="other")] == ["ab", ""]
    assert project.run(ROLLOUTS="50") == "ab"
    version.write_text("2")
    assert project.run() == "a"
    project.steps[1] = suite("b", "true --other")
    assert project.run() == "b"


def test_edit_during_the_run_is_not_stored_even_if_undone(project):
    project.steps[0] = suite("a", "echo other >a/data && printf good >a/data")
    assert [project.run(), project.run()] == ["ab", "a"]


def test_file_restored_with_an_old_time_is_built_again(project):
    make = "test build/copy -nt core/source || cp core/source build/copy"
    project.steps = [
        Step("copy", make, reads="core/"),
        suite("a", "grep -q good build/copy", after="copy"),
    ]
    project.write("core/source", "good")
    project.run()
    project.write("core/source", "bad!")
    os.utime(project.root / "core/source", (0, 0))
    project.run(passes=False)


def test_failure_is_repeated_and_a_later_pass_is_flaky(project, capsys):
    project.steps[0] = suite("a", "test -e build/lucky")
    assert [project.run(passes=False), project.run(passes=False)] == ["ab", "a"]
    project.write("build/lucky", "")
    for expected in ("a", ""):
        capsys.readouterr()
        assert project.run() == expected
        assert "a is FLAKY" in capsys.readouterr().out


def test_failure_replaces_an_earlier_pass(project):
    project.steps[0] = suite("a", "test ! -e build/unlucky")
    project.run()
    project.write("build/unlucky", "")
    assert [project.run(passes=False, is_ci=True), project.run(passes=False)] == ["ab", "a"]


def test_suite_with_a_skipped_test_runs_again(project):
    command = project.steps[0].command.replace("0 skipped", "1 skipped")
    project.steps[0] = replace(project.steps[0], command=command)
    assert [project.run(), project.run()] == ["ab", "a"]


@pytest.mark.parametrize("is_ci", [False, True])
def test_missing_tool_skips_only_its_suites_and_fails_ci(project, monkeypatch, capsys, is_ci):
    monkeypatch.setitem(catalog.TOOLS, "tool", System("", "false"))
    project.write("tools/setup.sh", "#!/bin/sh\necho setup: $1 is missing: get it; exit 1")
    (project.root / "tools/setup.sh").chmod(0o755)
    project.steps = [Step("make", "true", tools="tool"), suite("a", after="make"), suite("b")]
    assert project.run(passes=not is_ci, is_ci=is_ci) == "b"
    summary = capsys.readouterr().out.rpartition("\nall ")[2]
    assert "setup: tool is missing: get it" in summary and "a: SKIPPED" in summary
    assert summary.endswith("\n1 passed, 0 failed, 1 skipped\n")


@pytest.fixture(scope="module")
def readers():
    """Maps a file of this checkout to the suites of `make test-all` that it is an input of."""
    sources, steps = Sources(ROOT, table.owned_files()), table.steps(Level.FULL)
    inputs = {
        each.name: sources.read_by(" ".join(step.reads for step in with_needed([each.name], steps)))
        for each in table.suites(Level.FULL)
    }
    return lambda file: {name.partition(".")[0] for name in inputs if file in inputs[name]}


@pytest.mark.parametrize(
    "file, rerun, reused",
    [
        (
            "src/engine/mod.rs",
            "rust protocol sim-search python go node netns fuzz",
            "lint-go model",
        ),
        (
            "bindings/python/src/cluster_gossip/_state.py",
            "python scenario servers backplanes compat compat-upgrade lint-python",
            "protocol sim-search go csharp fuzz",
        ),
        ("cli/src/main.rs", "cli lead dashboard readme service-pages", "protocol python go"),
        (
            "bindings/go/node.go",
            "go scenario actors compat-documented lint-go",
            "protocol python servers",
        ),
        ("tests/deployments/test_servers.py", "servers lint-python", "netns reloads protocol"),
        ("tests/protocol/sync/repair.rs", "protocol lint-rust", "python go netns"),
        ("docs/start.md", "readme lint-width", "protocol sim-search c-asan fuzz"),
        ("bindings/cpp/README.md", "c-plain readme", "protocol sim-search"),
        ("bindings/go/README.md", "go readme", "protocol sim-search"),
        ("docs/adr/README.md", "readme", "go csharp netns backplanes c-asan compat-upgrade"),
        ("Makefile", "protocol python model lint-go", ""),
    ],
)
def test_edit_of_this_checkout_reruns_what_could_differ(readers, file, rerun, reused):
    found = readers(file)
    assert set(rerun.split()) - found == set()
    assert set(reused.split()) & found == set()
