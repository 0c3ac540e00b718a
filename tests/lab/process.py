"""A child process with a line protocol, timeouts, captured stderr and reliable cleanup.

This module also works on macOS and Windows, except that Windows cannot pause a process.
"""

from __future__ import annotations

import collections
import contextlib
import os
import queue
import signal
import subprocess
import sys
import tempfile
import threading
from collections.abc import Sequence
from pathlib import Path
from typing import Any, NoReturn

from support.waiting import LIMIT_SECONDS

from .errors import LabError

# Every system's pipe holds this many bytes, so a shorter request cannot block.
PIPE_BYTES = 512
# How much of a line, and of the end of stderr, an error message shows.
LINE_CHARACTERS = 200
STDERR_CHARACTERS = 2000


class Process(subprocess.Popen[bytes]):
    """A `Popen` that is killed at the end of its `with` block.

    It takes the options of `Popen`, with these differences:

    - `stdin` and `stdout` are pipes by default, for `send`, `read_line` and `request`.
    - `stdout` and `stderr` can be a `Path`, to which the process appends.
    - By default, stderr is captured. `close` copies it to the stderr of this process.
    - With `start_new_session`, `pause`, `resume` and `kill` also reach the process's children.
    """

    def __init__(self, command: Sequence[str | Path], name: str = "", **options: Any) -> None:
        self.name = name or Path(command[0]).name
        self.is_paused = self.is_killed = False
        self._is_group = bool(options.get("start_new_session"))
        self._lines: queue.SimpleQueue[str | None] = queue.SimpleQueue()
        self._recent: collections.deque[str] = collections.deque(maxlen=6)
        self._reader = threading.Thread(target=self._read, daemon=True)
        with contextlib.ExitStack() as cleanup, contextlib.ExitStack() as files:
            if "stderr" not in options:
                descriptor, path = tempfile.mkstemp(prefix="lab-", suffix=".stderr")
                os.close(descriptor)
                options["stderr"] = Path(path)
                cleanup.callback(self._forward_stderr, Path(path))
            self._log = options["stderr"] if isinstance(options["stderr"], Path) else None
            options = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, **options}
            for stream in ("stdout", "stderr"):
                if isinstance(options[stream], Path):
                    options[stream] = files.enter_context(options[stream].open("ab"))
            super().__init__(command, **options)
            self._cleanup = cleanup.pop_all()
        self._reader.start()

    def __exit__(self, *_: object) -> None:
        self.close()

    # ---- line protocol

    def send(self, line: str = "") -> None:
        """Writes a line to stdin. If the process has ended, the next `read_line` reports it."""
        assert self.stdin
        data = f"{line}\n".encode()
        watchdog = threading.Timer(LIMIT_SECONDS, self.kill)
        if len(data) > PIPE_BYTES:
            watchdog.start()
        with contextlib.suppress(OSError):
            self.stdin.write(data)
            self.stdin.flush()
        watchdog.cancel()

    def read_line(self, timeout: float = LIMIT_SECONDS, what: str = "") -> str:
        """Returns the next line of stdout. `what` describes the awaited line for an error."""
        about = f": {what[:LINE_CHARACTERS]}" if what else ""
        try:
            line = self._lines.get(timeout=timeout)
        except queue.Empty:
            self.fail(f"does not answer within {timeout:g} s{about}")
        if line is None:
            self._lines.put(None)
            self.fail(f"has ended with status {self.wait(LIMIT_SECONDS)}{about}")
        return line

    def request(self, line: str, timeout: float = LIMIT_SECONDS) -> str:
        """Sends a line, and returns the line that answers it."""
        self.send(line)
        answer = self.read_line(timeout, line)
        exchange = f"    {line[:LINE_CHARACTERS]} -> {answer[:LINE_CHARACTERS]}"
        if exchange not in self._recent:
            self._recent.append(exchange)
        return answer

    def on_line(self, line: str) -> None:
        """Queues a line for `read_line`. Override it to handle events on the reader thread."""
        self._lines.put(line)

    def _read(self) -> None:
        try:
            with self.stdout or contextlib.nullcontext([]) as lines:
                for line in lines:
                    # A kill can truncate the last line.
                    if line.endswith(b"\n"):
                        self.on_line(line.decode(errors="replace").rstrip("\r\n"))
        finally:
            self._lines.put(None)

    # ---- diagnostics

    def log(self) -> str:
        """Returns what the process has written to stderr so far."""
        return self._log.read_text("utf-8", "replace") if self._log else ""

    def fail(self, why: str) -> NoReturn:
        """Raises a LabError with the process's name, its last answers and its stderr."""
        lines = [f"{self.name} {why}"]
        if self._recent:
            lines += ["  its last answers:", *self._recent]
        if log := self.log():
            lines += ["  the end of its stderr:", log[-STDERR_CHARACTERS:]]
        raise LabError("\n".join(lines)) from None

    def check_running(self) -> None:
        if self.poll() is not None:
            self.fail(f"has ended with status {self.returncode}")

    def _forward_stderr(self, path: Path) -> None:
        if log := self.log():
            print(f"--- stderr of {self.name}\n{log}", file=sys.stderr)
        self._log = None
        # Windows refuses while a child of the process has the file open.
        with contextlib.suppress(PermissionError):
            path.unlink()

    # ---- faults and shutdown

    def pause(self) -> None:
        """Sends SIGSTOP, and waits until the process has stopped."""
        self.check_running()
        self._signal_all(signal.SIGSTOP)
        self.wait_paused()

    def wait_paused(self) -> None:
        os.waitid(os.P_PID, self.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        self.is_paused = True

    def resume(self) -> None:
        self._signal_all(signal.SIGCONT)
        self.is_paused = False

    def kill(self) -> None:
        """Kills the process, and waits until it has ended."""
        if self._is_group and not self.is_killed:
            self._signal_all(signal.SIGKILL)
        self.is_killed = True
        super().kill()
        self.wait()
        # The reader needs only a moment, unless a surviving child keeps stdout open.
        self._reader.join(1)

    def stop(self, number: int = signal.SIGTERM) -> int:
        """Sends a signal to the process, but not to its children. Returns the exit status."""
        self.send_signal(number)
        return self.wait(LIMIT_SECONDS)

    def finish(self) -> int:
        """Closes stdin, and waits for the end of the process and its output. Returns the status."""
        self._close_stdin()
        try:
            status = self.wait(LIMIT_SECONDS)
        except subprocess.TimeoutExpired:
            self.fail(f"does not exit within {LIMIT_SECONDS} s")
        self._reader.join(LIMIT_SECONDS)
        return status

    def close(self) -> None:
        """Kills the process if it still runs, and releases its pipes and files."""
        with self._cleanup:
            self.kill()
            self._close_stdin()

    def _close_stdin(self) -> None:
        # A dead process may have left a part of the last request unread.
        with contextlib.suppress(OSError):
            if self.stdin:
                self.stdin.close()

    def _signal_all(self, number: int) -> None:
        if self._is_group:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.pid, number)
        else:
            self.send_signal(number)
