"""Follows a page as its reader does: saves its files, and types its commands into terminals.

A fenced block has `file=NAME` if the reader saves it, or `name=NAME` if a test refers to it. In a
block of the language `console`, a line with `$ ` is a command, and the next ones are its output.
Only the ports of a page are replaced, by free ones. In a private network, nothing is replaced.
"""

from __future__ import annotations

import contextlib
import os
import pty
import re
import signal
import subprocess
import sys
import threading
from collections.abc import Callable, Sequence
from pathlib import Path

from support.checkout import ROOT
from support.ports import PORT_COUNT, free_ports
from support.waiting import LIMIT_SECONDS, until

BLOCK = re.compile(r"^```\w+ (file|name)=(\S+)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
SHOWN_PORTS = range(4711, 4711 + PORT_COUNT)
COMMAND = os.environ.get("CLUSTER_GOSSIP_COMMAND", f"{ROOT}/target/debug/cluster-gossip")
# What differs from run to run: random ids, times, and names of host and process.
VARIABLE = {r"\b[0-9a-f]{32}\b": "ID", r"\b\d+ (ms|s|min)\b": "TIME", r"^\S+/\d+ ": "NAME "}
# The library version differs from release to release.
VARIABLE[r"(?<= )\d+\.\d+\.\d+(?=\s|$)"] = "VERSION"


def plain(line: str) -> str:
    # A slow command shows a progress bar, and erases it.
    line = line.rpartition("\r\x1b[K")[2]
    for pattern, word in VARIABLE.items():
        line = re.sub(pattern, word, line)
    return " ".join(line.split())


class Page:
    """The blocks of a page, with ports from `port` on."""

    def __init__(self, path: Path, port: int) -> None:
        def moved(match: re.Match[str]) -> str:
            return str(int(match[0]) - SHOWN_PORTS.start + port)

        shown = "|".join(map(str, SHOWN_PORTS))
        self.text = re.sub(rf"\b({shown})\b", moved, path.read_text(encoding="utf-8"))
        found = BLOCK.findall(self.text)
        self.blocks: dict[str, str] = {name: code for _, name, code in found}
        self.files: list[str] = [name for role, name, _ in found if role == "file"]

    def transcript(self, name: str) -> list[tuple[str, list[str]]]:
        """The commands of a console block, each with its output."""
        steps = [step.splitlines() for step in f"\n{self.blocks[name]}".split("\n$ ")]
        return [(step[0], step[1:]) for step in steps[1:]]


class Terminal:
    """Commands that run in a terminal of their own."""

    def __init__(
        self, commands: str, folder: Path, env: dict[str, str], prefix: Sequence[str] = ()
    ) -> None:
        screen, device = pty.openpty()
        self.output = b""
        self.process = subprocess.Popen(
            [*prefix, "bash", "-ec", commands],
            cwd=folder,
            env=env,
            stdin=subprocess.DEVNULL,
            stdout=device,
            stderr=device,
            start_new_session=True,
        )
        os.close(device)
        self.reader = threading.Thread(target=self._read, args=(screen,), daemon=True)
        self.reader.start()

    def _read(self, screen: int) -> None:
        # Linux reports the end of a terminal as an error.
        with contextlib.suppress(OSError):
            while data := os.read(screen, 4096):
                self.output += data
        os.close(screen)

    def _wait(self, what: object, holds: Callable[[list[str]], bool], seconds: float) -> None:
        def lines() -> list[str]:
            return [plain(line) for line in self.output.decode(errors="replace").split("\n")[:-1]]

        with contextlib.suppress(AssertionError):
            until(what, lambda: not self.reader.is_alive() or holds(lines()), seconds)
        assert holds(lines()), f"expected {what}, but it shows:\n" + "\n".join(lines())

    def shows(self, lines: list[str], *, in_order: bool = True) -> None:
        """Waits until these lines are the whole output."""
        arrange: Callable[[list[str]], list[str]] = list if in_order else sorted
        wanted = arrange([plain(line) for line in lines])
        self._wait(lines, lambda found: arrange(found) == wanted, LIMIT_SECONDS)

    def prints(self, line: str, seconds: float = LIMIT_SECONDS) -> None:
        """Waits until this line is in the output."""
        self._wait(line, lambda found: line in found, seconds)

    def ends(self, seconds: float = LIMIT_SECONDS) -> None:
        """Waits until the commands have succeeded."""
        status = self.process.wait(seconds)
        self.reader.join(seconds)
        assert status == 0, f"status {status}:\n{self.output.decode(errors='replace')}"

    def send(self, number: signal.Signals) -> None:
        # Until the shell is reaped, no other group can have its id.
        if self.process.returncode is None:
            os.killpg(self.process.pid, number)

    def press_ctrl_c(self) -> None:
        self.send(signal.SIGINT)


class Desk:
    """A folder with the `venv` of the README.

    The `prefix` of a network namespace gives the terminals a private network, and the shown ports.
    """

    def __init__(self, folder: Path, prefix: Sequence[str] = ()) -> None:
        self.folder, self.prefix = folder, prefix
        self.port = SHOWN_PORTS.start if prefix else free_ports()
        print("ports from", self.port)
        self.env = {**os.environ, "TERM": "dumb", "NO_COLOR": "1"}
        # At a terminal, Python writes whole lines. Unbuffered, it writes each argument of print()
        # separately, and a log line from another thread can land between them.
        self.env.pop("PYTHONUNBUFFERED", None)
        self.terminals: list[Terminal] = []
        self.script("venv/bin/python", sys.executable)
        self.script("venv/bin/cluster-gossip", COMMAND)
        # Children inherit an ignored SIGINT, as of a test run in the background, but no handler.
        self.handler = signal.signal(signal.SIGINT, signal.default_int_handler)

    def close(self) -> None:
        """Ends all terminals."""
        signal.signal(signal.SIGINT, self.handler)
        for terminal in self.terminals:
            terminal.send(signal.SIGKILL)
            terminal.process.wait()

    def script(self, name: str, program: str) -> None:
        """Makes a program available under a path in the folder."""
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f'#!/bin/sh\nexec "{program}" "$@"\n', encoding="utf-8")
        path.chmod(0o755)

    def open(self, name: str) -> Page:
        """Reads a page, and saves its files."""
        page = Page(ROOT / name, self.port)
        for file in page.files:
            (self.folder / file).write_text(page.blocks[file], encoding="utf-8")
        return page

    def move_default_ports(self) -> None:
        """Moves the default ports, for the CLI and for programs that read the variables."""
        self.env["CLUSTER_GOSSIP_BIND"] = f"127.0.0.1:{self.port}-{self.port + PORT_COUNT - 1}"

    def start(self, commands: str) -> Terminal:
        self.terminals.append(Terminal(commands, self.folder, self.env, self.prefix))
        return self.terminals[-1]

    def begin(self, page: Page, name: str) -> Terminal:
        """Starts the command of a console block that keeps running, and waits for its lines."""
        ((command, lines),) = page.transcript(name)
        terminal = self.start(command)
        terminal.shows(lines, in_order=False)
        return terminal

    def play(self, page: Page, name: str) -> None:
        """Runs each command of a console block to its end, and compares the output."""
        for command, lines in page.transcript(name):
            terminal = self.start(command)
            terminal.ends()
            terminal.shows(lines)
