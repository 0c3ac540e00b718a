"""Runs replicas of an example program, next to a member that watches them."""

from __future__ import annotations

import contextlib
import os
import shlex
import signal
import subprocess
import sys
from pathlib import Path

from lab import Process
from support.checkout import INCLUDE, LINK, ROOT
from support.waiting import until
from terminals import COMMAND

# support.checkout puts the binding on the path.
# isort: split
from cluster_gossip import MemberStatus, Node


def build(source: Path, folder: Path) -> str:
    """Compiles a program in the folder if necessary, and returns the command that runs it."""
    compilers = {
        ".go": f"{ROOT}/bindings/go/repo-go build -C {source.parent} -o $PWD/program .",
        ".cs": f"cp {source} . && {ROOT}/bindings/csharp/build.sh $PWD/{source.name}",
        ".cpp": f"c++ -std=c++23 {INCLUDE} {source} -o program {LINK}",
        ".c": f"cc {INCLUDE} {source} -o program {LINK}",
    }
    commands = {
        ".py": f"{sys.executable} {source}",
        ".mjs": f"node {source}",
        ".cs": f"{ROOT}/tools/dotnet.sh {source.stem}.exe",
        # The suite's build step has built it.
        ".rs": f"{ROOT}/target/debug/examples/{source.stem}",
    }
    if source.suffix in compilers:
        subprocess.run(["sh", "-c", compilers[source.suffix]], cwd=folder, check=True)
    return commands.get(source.suffix, "./program")


class Service:
    """A replica named "a" writes its output to the files a.out and a.err in the folder."""

    def __init__(self, stack: contextlib.ExitStack, folder: Path, command: str) -> None:
        self.stack = stack
        self.folder = folder
        self.command = shlex.split(command)
        self.witness = stack.enter_context(Node(id="witness", bind="127.0.0.1:0"))
        self.replicas: dict[str, Process] = {}

    def start(self, name: str, /, *arguments: str, **overrides: str) -> Process:
        settings = {"id": name, "bind": "127.0.0.1:0", "seeds": self.witness.address} | overrides
        env = os.environ | {f"CLUSTER_GOSSIP_{key.upper()}": it for key, it in settings.items()}
        env.pop("PYTHONUNBUFFERED", None)
        # A test run in the background would pass on its ignored signals.
        command = ["env", "--default-signal", *self.command, *arguments]
        out, err = self.folder / f"{name}.out", self.folder / f"{name}.err"
        out.write_text("")
        err.write_text("")
        process = Process(command, name, cwd=self.folder, env=env, stdout=out, stderr=err)
        self.replicas[name] = self.stack.enter_context(process)
        self.stack.callback(lambda: print(f"--- {name}\n{self.output(name)}"))
        return process

    def read(self, file: str) -> str:
        path = self.folder / file
        return path.read_text() if path.exists() else ""

    def output(self, name: str) -> str:
        return self.read(f"{name}.out") + self.read(f"{name}.err")

    def prints(self, name: str, text: str) -> None:
        until(f"{name} prints {text!r}", lambda: text in self.output(name))

    def check(self) -> str:
        command = [COMMAND, "-a", self.witness.address, "check"]
        return subprocess.run(command, capture_output=True, text=True, check=False).stdout

    def stop(self, name: str, number: signal.Signals = signal.SIGTERM) -> None:
        """Sends a signal to a running replica, and waits until it has exited without an error."""
        process = self.replicas.pop(name)
        process.check_running()
        assert process.stop(number) in (0, -number)

    def terminate(self, name: str, number: signal.Signals = signal.SIGTERM) -> None:
        """Like `stop`, and checks that the replica has left the cluster instead of crashing."""
        self.stop(name, number)

        def has_left() -> bool:
            members = self.witness.members(departed=True)
            return any(it.id == name and it.status == MemberStatus.LEFT for it in members)

        until(f"{name} has left", has_left)
