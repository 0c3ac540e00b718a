"""A lab process answers, reports its failures, and leaves nothing running."""

from __future__ import annotations

import os
import select
import signal

import pytest

from lab import LabError, Process


def test_requests_of_any_size_get_their_answers() -> None:
    with Process(["cat"]) as cat:
        for line in ("", "é", "x" * 1_000_000):
            assert cat.request(line) == line
        assert cat.finish() == 0


def test_crash_is_reported_with_status_answers_and_stderr() -> None:
    script = "read -r _; echo pong; read -r _; printf partial; echo broken >&2; exit 3"
    with Process(["sh", "-c", script], "node A") as process:
        process.request("ping")
        for _ in range(2):
            with pytest.raises(LabError, match="node A has ended with status 3: again") as error:
                process.request("again")
            assert "ping -> pong" in str(error.value)
            assert "broken" in str(error.value)


def test_paused_process_answers_only_after_resume() -> None:
    with Process(["cat"]) as cat:
        cat.pause()
        with pytest.raises(LabError, match="cat does not answer"):
            cat.request("hello", timeout=0.1)
        cat.resume()
        assert cat.read_line() == "hello"


def test_end_of_block_kills_a_paused_session_with_its_children() -> None:
    ours, theirs = os.pipe()
    command = ["sh", "-c", "sleep 600 & echo started; wait"]
    with Process(command, stderr=theirs, start_new_session=True) as shell:
        os.close(theirs)
        shell.read_line()
        shell.pause()
    assert shell.returncode == -signal.SIGKILL
    with open(ours, "rb") as pipe:
        assert select.select([pipe], [], [], 60)[0], "the child still has the pipe open"


def test_captured_stderr_is_forwarded(capsys: pytest.CaptureFixture[str]) -> None:
    with Process(["sh", "-c", "echo warning >&2"]) as process:
        process.finish()
    assert "warning" in capsys.readouterr().err
