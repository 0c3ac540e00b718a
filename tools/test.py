#!/usr/bin/env python3
"""Runs the test suites: tools/test.py [NAME...]. `make test` sets the machine up and runs all.

The output of a suite goes to build/test-logs/NAME.log. The terminal shows its start, its progress
and its result, with the end of the log if it failed. The other suites run even if one fails.

The last line is the total: "N passed, N failed, N skipped". The exit status is 1 if a test failed
or a suite ran no test. If CI=true, it is also 1 if a test was skipped.
"""

import collections
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parent.parent
LOGS = ROOT / "build" / "test-logs"
# Ends a suite that hangs. The slowest one needs a fraction of it, even on a busy machine.
LIMIT_SECONDS = 1800
PROGRESS_SECONDS = 30
TAIL_LINES = 60
# Failed tests of a suite that are named again at the end.
MOST_NAMES = 10

Counts = collections.namedtuple("Counts", "passed failed skipped")
Suite = collections.namedtuple("Suite", "name needs command count")


def closing_line(text):
    """Reads the last line "N passed, N failed, N skipped"."""
    found = re.findall(r"^(\d+) passed, (\d+) failed, (\d+) skipped$", text, re.M)
    return Counts(*map(int, found[-1])) if found else None


def cargo(text):
    """Adds up cargo's "test result:" lines, one per test binary. Ignored tests count as skipped."""
    found = re.findall(r"^test result: \w+\. (\d+) passed; (\d+) failed; (\d+) ignored", text, re.M)
    return Counts(*(sum(map(int, column)) for column in zip(*found))) if found else None


def pytest(text):
    """Reads pytest's last line, "3 failed, 2 passed, 1 skipped in 4.00s"."""
    found = re.findall(r"^=*\s*((?:\d+ \w+(?:, )?)+) in [\d.]+s", text, re.M)
    if not found:
        return None
    number = {kind: int(n) for n, kind in re.findall(r"(\d+) (\w+)", found[-1])}
    get = lambda *kinds: sum(number.get(kind, 0) for kind in kinds)
    return Counts(
        get("passed", "xpassed"), get("failed", "error", "errors"), get("skipped", "xfailed")
    )


def mypy(text):
    """Counts one test per run of mypy, which ends with "Success: ..." or "Found N errors ..."."""
    good, bad = (
        len(re.findall(r"^Success: ", text, re.M)),
        len(re.findall(r"^Found \d+ error", text, re.M)),
    )
    return Counts(good, bad, 0) if good or bad else None


def failures(text):
    """Finds the lines that name a failed test, in the forms of all suites."""
    form = r"^(?:(?:FAILED|FAIL|ERROR|--- FAIL)\b.*|test .* \.\.\. FAILED)$"
    return list(dict.fromkeys(re.findall(form, text, re.M)))


PYTHON = "build/venv/bin/python"
PYTEST = f"{PYTHON} -m pytest -q -p no:cacheprovider -rfEs"

# Name, required programs, shell command (run in the project's root), and the reader of its counts.
SUITES = [
    Suite(
        "rust", "cargo", "cargo test --workspace --profile checks --locked --no-fail-fast", cargo
    ),
    Suite("lint", "cargo", "tools/lint.sh", closing_line),
    Suite("mutants-apply", "patch", "tools/mutants.py --check", closing_line),
    Suite("fuzz", "cargo c++ xz build/venv/bin/cargo-fuzz", "tools/fuzz.sh 300", closing_line),
    Suite("c-plain", "cc c++ pkg-config cmake", "tests/c/run.sh plain", closing_line),
    Suite("c-valgrind", "cc c++ valgrind", "tests/c/run.sh valgrind", closing_line),
    Suite("c-asan", "cc c++", "tests/c/run.sh asan", closing_line),
    Suite("python", PYTHON, f"{PYTEST} bindings/python/tests", pytest),
    Suite(
        "python-types",
        PYTHON,
        f"cd bindings/python && ../../{PYTHON} -m mypy --strict --cache-dir ../../build/mypy",
        mypy,
    ),
    Suite("go", "go gofmt cc", "bindings/go/test.sh", closing_line),
    Suite("csharp", "build/dotnet/dotnet mono cc", "bindings/csharp/test.sh", closing_line),
    Suite("exports", f"{PYTHON} nm", f"{PYTEST} tests/exports.py", pytest),
    Suite("monitoring", f"{PYTHON} build/promtool", f"{PYTEST} tests/monitoring.py", pytest),
    Suite(
        "scenario",
        f"{PYTHON} cargo cc c++ go build/dotnet/dotnet",
        f"{PYTEST} tests/hosts/test_scenario.py",
        pytest,
    ),
    Suite(
        "mixed",
        f"{PYTHON} cargo cc c++ go build/dotnet/dotnet",
        f"{PYTEST} tests/hosts/test_mixed.py tests/hosts/test_sealed.py",
        pytest,
    ),
    Suite(
        "situations",
        f"{PYTHON} cargo cc c++ go build/dotnet/dotnet",
        f"{PYTEST} tests/hosts/test_situations.py",
        pytest,
    ),
    Suite(
        "generic-ffi", f"{PYTHON} cc node npm", f"{PYTEST} tests/hosts/test_generic_ffi.py", pytest
    ),
    Suite(
        "netns",
        f"{PYTHON} cargo ip nft dnsmasq",
        f"{PYTEST} -rfEsP tests/hosts/test_netns.py",
        pytest,
    ),
    Suite(
        "readme",
        f"{PYTHON} cargo cc c++ go build/dotnet/dotnet",
        f"{PYTEST} tests/hosts/test_readme.py",
        pytest,
    ),
    Suite(
        "demo",
        f"{PYTHON} cargo cc c++ go build/dotnet/dotnet",
        f"{PYTEST} tests/hosts/test_demo.py",
        pytest,
    ),
    Suite(
        "bindgen",
        "cargo",
        "cargo test --locked --manifest-path tests/bindgen/Cargo.toml --target-dir build/bindgen",
        cargo,
    ),
    Suite(
        "install",
        "cc pkg-config cmake readelf go build/dotnet/dotnet mono",
        "tests/hosts/install.sh",
        closing_line,
    ),
]


def environment():
    """The environment of the suites, without variables that change what they build or load."""
    env = dict(os.environ)
    for name in (
        "CARGO_TARGET_DIR",
        "CARGO_BUILD_TARGET",
        "RUSTFLAGS",
        "LD_PRELOAD",
        "LD_LIBRARY_PATH",
        "PYTHONPATH",
        "MYPYPATH",
        "MONO_PATH",
        "DOTNET_ROOT",
    ):
        env.pop(name, None)
    env["PYTHONDONTWRITEBYTECODE"] = env["PYTHONUNBUFFERED"] = "1"
    env["CARGO_TERM_COLOR"] = env["CARGO_TERM_PROGRESS_WHEN"] = "never"
    env["NO_COLOR"] = "1"
    env["CLUSTER_GOSSIP_LIBRARY"] = str(ROOT / "target/release/libcluster_gossip.so.1")
    return env


def last_line(path):
    lines = path.read_text(errors="replace").rstrip().splitlines()[-1:]
    return lines[0][:100] if lines else ""


def end_group(process):
    """Ends a suite and all processes that it started."""
    for sign in (signal.SIGTERM, signal.SIGKILL):
        try:
            os.killpg(process.pid, sign)
        except ProcessLookupError:
            return
        try:
            process.wait(timeout=5)
        except subprocess.TimeoutExpired:
            pass


def run(suite, env):
    """Runs a suite. Returns its counts, its seconds, and the reason if it was skipped or broken."""
    missing = [
        need
        for need in suite.needs.split()
        if not shutil.which(need, path=f"{env['PATH']}:{ROOT}") and not (ROOT / need).exists()
    ]
    if missing:
        return (
            Counts(0, 0, 1),
            0.0,
            f"skipped: {', '.join(missing)} not found; tools/setup.sh test installs what is "
            "missing",
        )
    path = LOGS / f"{suite.name}.log"
    print(f"{suite.name}: {suite.command}", flush=True)
    start = time.monotonic()
    with open(path, "wb") as log:
        process = subprocess.Popen(
            ["bash", "-c", suite.command],
            cwd=ROOT,
            env=env,
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=subprocess.STDOUT,
            start_new_session=True,
        )
        try:
            while True:
                try:
                    code = process.wait(timeout=PROGRESS_SECONDS)
                    break
                except subprocess.TimeoutExpired:
                    seconds = time.monotonic() - start
                    print(f"    {seconds:5.0f} s  {last_line(path)}", flush=True)
                    if seconds > LIMIT_SECONDS:
                        end_group(process)
                        code = None
                        break
        except BaseException:
            end_group(process)
            raise
    seconds = time.monotonic() - start
    counts = suite.count(path.read_text(errors="replace"))
    if code is None:
        reason = f"did not end within {LIMIT_SECONDS} s"
    elif counts is None:
        reason = f"exit status {code}, and no count in its output"
    elif code != 0 and counts.failed == 0:
        reason = f"exit status {code} though no test is counted as failed"
    elif sum(counts) == 0:
        reason = "ran no test"
    else:
        return counts, seconds, ""
    # Count it as a failure, so that the total shows it.
    counts = counts or Counts(0, 0, 0)
    return counts._replace(failed=counts.failed + 1), seconds, reason


def main(names):
    # SIGTERM must end the running suite too.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    by_name = {suite.name: suite for suite in SUITES}
    unknown = [name for name in names if name not in by_name]
    if unknown:
        print(
            f"no suite is called {', '.join(unknown)}; there are: {', '.join(by_name)}",
            file=sys.stderr,
        )
        return 2
    chosen = [by_name[name] for name in names] or SUITES
    LOGS.mkdir(parents=True, exist_ok=True)
    for old in LOGS.glob("*.log"):
        old.unlink()
    env = environment()
    strict = env.get("CI") == "true"

    print("build: make build", flush=True)
    with open(LOGS / "build.log", "wb") as log:
        if subprocess.run(
            ["make", "build"], cwd=ROOT, env=env, stdout=log, stderr=subprocess.STDOUT
        ).returncode:
            print(f"the build failed; the end of {LOGS.relative_to(ROOT)}/build.log:")
            print(
                "\n".join(
                    (LOGS / "build.log").read_text(errors="replace").splitlines()[-TAIL_LINES:]
                )
            )
            print("0 passed, 1 failed, 0 skipped")
            return 1

    rows, failed = [], []
    for suite in chosen:
        counts, seconds, reason = run(suite, env)
        rows.append((suite.name, counts, seconds))
        bad = counts.failed or (strict and counts.skipped)
        print(
            f"{suite.name}: {'FAILED' if bad else 'ok'}, {counts.passed} passed, "
            f"{counts.failed} failed, {counts.skipped} skipped in {seconds:.0f} s"
            f"{': ' + reason if reason else ''}",
            flush=True,
        )
        log = LOGS / f"{suite.name}.log"
        if bad and log.exists():
            print(f"--- the end of {log.relative_to(ROOT)}")
            print("\n".join(log.read_text(errors="replace").splitlines()[-TAIL_LINES:]))
            print("---", flush=True)
        if bad:
            names = failures(log.read_text(errors="replace")) if log.exists() else []
            failed += [f"{suite.name}: {name[:200]}" for name in names[:MOST_NAMES] or [reason]]

    total = Counts(*(sum(column) for column in zip(*(counts for _, counts, _ in rows))))
    print(f"\n{'suite':<14}{'passed':>8}{'failed':>8}{'skipped':>8}{'seconds':>9}")
    for name, counts, seconds in rows + [("all", total, sum(row[2] for row in rows))]:
        print(f"{name:<14}{counts.passed:>8}{counts.failed:>8}{counts.skipped:>8}{seconds:>9.0f}")
    # Here again, because some only keep the end of the output.
    if failed:
        print("\n" + "\n".join(failed))
    if strict and total.skipped:
        print("\nA skipped test is a failure where CI=true.")
    print(f"\n{total.passed} passed, {total.failed} failed, {total.skipped} skipped", flush=True)
    return 1 if total.failed or not total.passed or (strict and total.skipped) else 0


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except KeyboardInterrupt:
        print("interrupted", file=sys.stderr)
        sys.exit(130)
