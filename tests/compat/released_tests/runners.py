"""Runs the tests of one language in an assembled tree, including the slow tests.

Each runner takes the tree and a text that test names must contain, and yields the results.
"""

import json
import os
import re
import shutil
import subprocess
import sys
from collections import defaultdict
from collections.abc import Callable, Iterator
from pathlib import Path
from xml.etree import ElementTree

import tomlkit

from checkout import REPOSITORY, ROOT, TARGET, TODAY
from released_tests import Result

Process = subprocess.CompletedProcess[str]


def execute(folder: Path, *words: str | Path, **variables: str) -> Process:
    env = {
        **os.environ,
        "CLUSTER_GOSSIP_LIBRARY": str(TODAY.library),
        "CLUSTER_GOSSIP_COMMAND": str(TODAY.command),
        "TEST_ALL": "1",
        **variables,
    }
    # The CLI would reject this variable as an unknown setting.
    env.pop("CLUSTER_GOSSIP_CHECKOUT", None)
    options = {"capture_output": True, "text": True, "errors": "replace"}
    return subprocess.run(
        words, cwd=folder, env=env, stdin=subprocess.DEVNULL, check=False, **options
    )


def aborted(done: Process, output: str | None = None) -> Result:
    """Reports a run that ended early, so that the tests that it did not reach are not missed."""
    text = done.stdout if output is None else output
    return Result("(aborted)", "failed", f"exit status {done.returncode}\n{text}{done.stderr}")


def python(root: Path, text: str) -> Iterator[Result]:
    report, folder = root / "python.xml", root / "bindings/python"
    words = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "--tb=short"]
    words += ["--continue-on-collection-errors", f"--junit-xml={report}", "-k", text]
    done = execute(root, *words, folder / "tests", PYTHONPATH=str(folder / "src"))
    # Status 1 means failed tests, and 5 means that the filter matches nothing.
    if done.returncode not in (0, 1, 5) or not report.exists():
        yield aborted(done)
        return
    for case in ElementTree.parse(report).iter("testcase"):
        # A file that cannot be imported has only a name, such as "tests.test_state".
        module, name = case.get("classname"), case.attrib["name"]
        test = f"{(module or name).rpartition('.')[2]}.py" + (f"::{name}" if module else "")
        if failures := [each.text or "" for each in case if each.tag in ("failure", "error")]:
            yield Result(test, "failed", "\n".join(failures))
        elif (skip := case.find("skipped")) is not None:
            yield Result(test, "skipped", skip.get("message", ""))
        else:
            yield Result(test, "passed")


def node(root: Path, text: str) -> Iterator[Result]:
    folder, reporter = root / "bindings/node", Path(__file__).with_name("reporter.mjs")
    words = ["node", "--test", f"--test-reporter={reporter}", "--test-timeout=300000"]
    words += [f"--test-name-pattern={re.escape(text)}"] if text else []
    files = sorted(folder.glob("tests/*.test.mjs"))
    done = execute(folder, REPOSITORY / "tools/with-node.sh", *words, *files)
    results = [Result(**json.loads(line)) for line in done.stdout.splitlines()]
    yield from results
    if done.returncode and all(each.outcome != "failed" for each in results):
        yield aborted(done)


def go_module(folder: Path, text: str) -> Iterator[Result]:
    words = ["test", "-json", "-count=1", "-vet=off", "-timeout=30m", f"-run={re.escape(text)}"]
    done = execute(folder, REPOSITORY / "bindings/go/repo-go", *words, "./...")
    events = [json.loads(line) for line in done.stdout.splitlines()]

    # One file that uses a removed private name would keep its whole package from running.
    errors = "".join(each["Output"] for each in events if each["Action"] == "build-output")
    if broken := sorted(set(re.findall(r"^(\S+_test\.go):\d+", errors, re.MULTILINE))):
        for file in broken:
            path = folder / file
            path.unlink()
            lines = [line for line in errors.splitlines() if line.startswith(f"{file}:")]
            yield Result(f"{path.parent.name}/{path.name}", "failed", "\n".join(lines))
        yield from go_module(folder, text)
        return

    outputs: defaultdict[str, str] = defaultdict(str)
    for event in events:
        package = event.get("Package", "").rpartition("/")[2]
        test, _, subtest = event.get("Test", "").partition("/")
        name, action = f"{package}::{test}", event["Action"]
        outputs[name] += event.get("Output", "")
        if test and not subtest and action == "pass":
            yield Result(name, "passed")
        elif test and not subtest and action in ("fail", "skip"):
            yield Result(name, "failed" if action == "fail" else "skipped", outputs[name])
        # A test binary prints this line at its end, but not after a panic or a timeout.
        elif not test and action == "fail" and "FAIL" not in outputs[name].splitlines():
            yield aborted(done, errors + outputs[name])
    if done.returncode and all(each["Action"] != "fail" for each in events):
        yield aborted(done)


def go(root: Path, text: str) -> Iterator[Result]:
    yield from go_module(root / "bindings/go", text)


def go_modules(root: Path, text: str) -> Iterator[Result]:
    for manifest in sorted(root.glob("bindings/go/*/go.mod")):
        yield from go_module(manifest.parent, text)


def write_cli_manifest(folder: Path) -> None:
    """Reduces the release's CLI package to its tests, which then use the working tree's crate."""
    manifest = tomlkit.parse((folder / "Cargo.toml").read_text()).unwrap()
    sources = "".join(path.read_text() for path in folder.glob("tests/**/*.rs"))
    declared = {**manifest["dependencies"], **manifest.get("dev-dependencies", {})}
    used = {name: how for name, how in declared.items() if f"{name.replace('-', '_')}::" in sources}
    version = tomlkit.parse((ROOT / "cli/Cargo.toml").read_text()).unwrap()["package"]["version"]
    edition = manifest["package"]["edition"]
    reduced = {
        "package": {"name": "released-tests", "version": version, "edition": edition},
        "workspace": {},
        "dependencies": {**used, "cluster-gossip": {"path": str(ROOT)}},
        "profile": {"dev": {"debug": False, "incremental": False}},
    }
    (folder / "Cargo.toml").write_text(tomlkit.dumps(reduced))
    shutil.copy(ROOT / "Cargo.lock", folder)
    shutil.rmtree(folder / "src", ignore_errors=True)


def cli(root: Path, text: str) -> Iterator[Result]:
    write_cli_manifest(root / "cli")
    # The tests find the CLI through the first variable, which Cargo sets for a package's binary.
    variables = {
        "CARGO_BIN_EXE_cluster-gossip": str(TODAY.command),
        "CARGO_TARGET_DIR": str(TARGET),
    }
    words = ["cargo", "test", "--no-fail-fast", "--", "--include-ignored", "--test-threads=4", text]
    done = execute(root / "cli", *words, **variables)
    report = r"^---- (\S+) stdout ----\n(.*?)(?=^---- |^failures:)"
    outputs = dict(re.findall(report, done.stdout, re.MULTILINE | re.DOTALL))
    verdicts = re.findall(r"^test (\S+) \.\.\. (ok|FAILED)", done.stdout, re.MULTILINE)
    for test, verdict in verdicts:
        yield Result(test, "passed" if verdict == "ok" else "failed", outputs.get(test, ""))
    started = re.findall(r"^running (\d+) test", done.stdout, re.MULTILINE)
    is_explained = any(verdict == "FAILED" for _, verdict in verdicts)
    if len(verdicts) != sum(map(int, started)) or (done.returncode and not is_explained):
        yield aborted(done)


RUNNERS: dict[str, Callable[[Path, str], Iterator[Result]]] = {
    "python": python,
    "node": node,
    "go": go,
    "go-modules": go_modules,
    "cli": cli,
}
