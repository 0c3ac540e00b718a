"""The process of a life (life.py), as the test controls it."""

from __future__ import annotations

import json
import os
import select
import signal
import subprocess
import sys
from pathlib import Path
from typing import Any

import support.checkout  # noqa: F401 (lets life.py find the binding)
from support.waiting import LIMIT_SECONDS


class Process:
    """Starts at once, but opens its node only on command, so that a restart can be quick."""

    def __init__(self, within: list[str], number: int, folder: Path) -> None:
        self.number, self.file = number, folder / f"{number}.jsonl"
        self.id, self.host = "", 0
        self.is_paused = False
        self.file.touch()
        command = [*within, sys.executable, Path(__file__).with_name("life.py")]
        self._process = subprocess.Popen(
            [*command, str(number), self.file], stdin=subprocess.PIPE, stdout=subprocess.PIPE
        )

    def _answer(self) -> Any:
        # A command may itself wait for the limit, and twice.
        is_ready = select.select([self._process.stdout], [], [], 3 * LIMIT_SECONDS)[0]
        line = self._process.stdout.readline() if is_ready else b""
        assert line, f"life {self.number} of {self.id} hangs or has ended"
        return json.loads(line)

    def ask(self, name: str, *arguments: Any, then_stop: bool = False) -> Any:
        """With `then_stop` the process pauses itself, which is sooner than a signal from here."""
        command = {"name": name, "arguments": arguments, "then_stop": then_stop}
        self._process.stdin.write(json.dumps(command).encode() + b"\n")
        self._process.stdin.flush()
        answer = self._answer()
        if then_stop:
            self._wait_paused()
        return answer

    def pause(self) -> None:
        self._process.send_signal(signal.SIGSTOP)
        self._wait_paused()

    def _wait_paused(self) -> None:
        os.waitid(os.P_PID, self._process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        self.is_paused = True

    def resume(self) -> None:
        self._process.send_signal(signal.SIGCONT)
        self.is_paused = False

    def kill(self) -> None:
        with self._process:
            self._process.kill()

    def records(self) -> list[dict[str, Any]]:
        # A kill may tear the last line.
        return [json.loads(line) for line in self.file.read_text().split("\n")[:-1]]
