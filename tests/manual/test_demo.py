"""The driver of `make demo`: programs see each other, Ctrl-C ends it, and it reports failures."""

import os
import re
import signal
import subprocess
import sys

import pytest

from support.checkout import ROOT
from support.waiting import until

DRIVER = ROOT / "examples" / "demo" / "run.py"
TABLE = ROOT / "examples" / "demo" / "languages.txt"
WORK = ROOT / "build" / "demo-test"
# Ends a demo that hangs.
LIMIT_SECONDS = 300


ROWS = [line for line in TABLE.read_text(encoding="utf-8").splitlines() if line[:1].isalnum()]
LANGUAGES = [row.split("|")[0].strip() for row in ROWS]


def start(table=TABLE, seconds=600):
    WORK.mkdir(parents=True, exist_ok=True)
    command = [sys.executable, DRIVER, "--languages", table]
    environment = {**os.environ, "DEMO_SECONDS": str(seconds)}
    pipes = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
    return subprocess.Popen(
        command, cwd=WORK, env=environment, encoding="utf-8", start_new_session=True, **pipes
    )


def end(process):
    """Waits for the end of a demo and returns its exit status and output."""
    try:
        out, err = process.communicate(timeout=LIMIT_SECONDS)
    except subprocess.TimeoutExpired:
        # SIGTERM lets the demo end its programs.
        process.terminate()
        out, err = process.communicate()
        pytest.fail(f"the demo did not end within {LIMIT_SECONDS} s\n{out}\n{err}")
    return process.returncode, out, err


def assert_all_saw_all(process):
    status, out, err = end(process)
    assert status == 0, f"status {status}\n{out}\n{err}"
    for language in LANGUAGES:
        assert re.search(rf"^{re.escape(language)} +saw all {len(LANGUAGES)}$", out, re.M), out
    return out


def test_every_language_sees_all():
    out = assert_all_saw_all(start(seconds=4))
    assert "\x1b" not in out, "terminal codes in the output, which is no terminal"
    for language in LANGUAGES:
        lines = re.findall(rf"\b{re.escape(language)}(?!\w)", out)
        assert len(lines) > 1, f"{language} is in no line of the table:\n{out}"


@pytest.mark.slow
def test_ctrl_c_lets_all_leave():
    process = start()
    try:
        # A row has member, language, greeting, counter, age and changes. Rows that have counted
        # for some seconds see each other.
        counted = set()

        def all_counted():
            line = process.stdout.readline()
            assert line, f"the demo ended: {process.stderr.read()}"
            row = re.match(r"\S+ +(\S+) +Hello from .*? (\d+) +\S+ s +\d+$", line)
            if row and int(row[2]) >= 12:
                counted.add(row[1])
            return counted == set(LANGUAGES)

        until("every language is in the table, with a counter", all_counted)
        process.send_signal(signal.SIGINT)
        assert_all_saw_all(process)
    finally:
        if process.poll() is None:
            process.terminate()
            process.wait()


# A further row of languages.txt, and the message that the driver must print.
FAILURES = [
    (
        "Crash | - | bash -c 'echo crashing >&2; kill -SEGV $$' | bash",
        "ended by SIGSEGV",
        "crashing",
    ),
    ("Early | - | bash -c 'exit 0' | bash", "Early ended with status 0 too early"),
    ("Broken | echo no-header; false | true | bash", "Broken program does not build", "no-header"),
    ("Absent | - | true | no-such-compiler", "Absent needs no-such-compiler"),
    (
        "First | - | bash -c 'echo no-network >&2; exit 3' | bash",
        "First ended with status 3 before it wrote its address",
        "no-network",
    ),
]


@pytest.mark.slow
@pytest.mark.parametrize("failure", FAILURES, ids=lambda failure: failure[0].split()[0])
def test_program_that_fails_ends_the_demo(tmp_path, failure):
    row, *messages = failure
    table = tmp_path / "languages.txt"
    # Only the first program of the table writes its address.
    table.write_text("\n".join([row, *ROWS] if row.startswith("First") else [*ROWS, row]))
    status, _, err = end(start(table))
    assert status == 1 and all(message in err for message in messages), err


def test_malformed_length_is_refused():
    status, _, err = end(start(seconds="soon"))
    assert status == 1 and "DEMO_SECONDS" in err, err
