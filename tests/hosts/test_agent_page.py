"""Runs the agent examples of docs/command.md as they stand.

They use fixed ports, so they run in a network namespace that has only a loopback interface.
"""

from __future__ import annotations

import contextlib
import json
import os
import re
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from driver import LIMIT_SECONDS, ROOT, until
from netns import lab

PAGE = (ROOT / "docs" / "command.md").read_text(encoding="utf-8")
BLOCKS = dict(re.findall(r"^```\w+ run=(\S+)\n(.*?)^```$", PAGE, re.MULTILINE | re.DOTALL))
ENVIRONMENT = {**os.environ, "PATH": f"{ROOT / 'target' / 'debug'}:{os.environ['PATH']}"}


class Host:
    """Terminals that share a namespace and a directory."""

    def __init__(self, stack: contextlib.ExitStack, folder: Path) -> None:
        self.stack, self.folder = stack, folder
        self.enter = ["unshare", "--net"]
        holder = self.start("holder", "ip link set lo up && echo up && exec cat")
        self.expect("holder", "up\n")
        self.enter = ["nsenter", f"--net=/proc/{holder.pid}/ns/net"]

    def start(self, name: str, script: str) -> subprocess.Popen[bytes]:
        with (self.folder / name).open("w") as output:
            process = subprocess.Popen(
                [*self.enter, "sh", "-ec", script],
                cwd=self.folder,
                env=ENVIRONMENT,
                stdin=subprocess.PIPE,
                stdout=output,
                start_new_session=True,
            )
        self.stack.enter_context(process)
        self.stack.callback(end, process)
        return process

    def run(self, script: str) -> str:
        assert self.start("output", script).wait(LIMIT_SECONDS) == 0, script
        return (self.folder / "output").read_text()

    def expect(self, name: str, text: str) -> None:
        path = self.folder / name
        until(f"{name} has {text!r}", lambda: path.exists() and text in path.read_text())


def end(process: subprocess.Popen[bytes], number: int = signal.SIGKILL) -> None:
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, number)


@pytest.fixture
def host(tmp_path: Path) -> Iterator[Host]:
    if reason := lab.why_not():
        pytest.skip(reason)
    with contextlib.ExitStack() as stack:
        yield Host(stack, tmp_path)


@pytest.mark.slow
def test_blocks_of_the_page_work(host: Host) -> None:
    blocks = dict(BLOCKS)
    host.start("seed", blocks.pop("seed"))
    host.expect("seed", ":4711")
    second = host.start("second", blocks.pop("second"))
    host.expect("seed", "set service:orders")
    seen = host.run(blocks.pop("look"))
    assert seen.count(" alive ") == 2 and "http://10.0.0.5:8080" in seen

    host.start("file", blocks.pop("file"))
    host.expect("file", "started")
    assert "role=seed" in host.run("cluster-gossip --config agent.conf members")

    (host.folder / "program.py").write_text(blocks.pop("program"))
    assert host.run(f"{sys.executable} program.py") == "orders are at http://10.0.0.5:8080\n"
    host.expect("seed", "deleted load (its writer has left)")

    (host.folder / "lines").write_text(blocks.pop("lines"))
    host.start("input", "cat lines - | cluster-gossip agent -a 127.0.0.1 --stdin")
    for text in ('set limits {"cpu": 2', "set busy true", "set digest (2 bytes)"):
        host.expect("seed", text)
    assert "skipped line" not in (host.folder / "input").read_text()

    host.start("on-change", blocks.pop("on-change"))
    host.expect("changes.jsonl", "\n")
    end(second, signal.SIGINT)
    host.expect("changes.jsonl", '"deleted"')
    changes = map(json.loads, (host.folder / "changes.jsonl").read_text().splitlines())
    assert [change["entry"]["value"] for change in changes] == ["http://10.0.0.5:8080", None]
    assert blocks == {}


@pytest.mark.slow
def test_first_process_collects_orphans_and_leaves_on_sigterm(host: Host) -> None:
    agent = "cluster-gossip agent --on-change 'sleep 0.1 & echo $! > orphan'"
    outer = host.start("log", f"exec unshare --pid --fork --kill-child {agent}")
    host.expect("orphan", "\n")

    def children(pid: int) -> list[str]:
        tasks = Path(f"/proc/{pid}/task").glob("*/children")
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            return [child for task in tasks for child in task.read_text().split()]
        return ["a thread has just ended"]

    first = int(children(outer.pid)[0])
    until("no child is left", lambda: not children(first))
    os.kill(first, signal.SIGTERM)
    assert outer.wait(LIMIT_SECONDS) == 0
    host.expect("log", "state: left")
