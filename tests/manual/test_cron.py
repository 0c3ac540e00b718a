"""Each program in examples/cron survives a failing job and a mistyped flag, and obeys SIGTERM."""

from __future__ import annotations

import contextlib
import os
import shlex
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from support.checkout import INCLUDE, LINK, ROOT
from support.waiting import LIMIT_SECONDS, until
from terminals import COMMAND

# support.checkout puts the binding on the path.
# isort: split
from cluster_gossip import MemberStatus, Node

pytestmark = pytest.mark.slow
EXAMPLES = ROOT / "examples" / "cron"
# The commands that build and run each program in a temporary directory.
PROGRAMS = {
    "python": ("true", f"{sys.executable} {EXAMPLES}/blocking.py"),
    "asyncio": ("true", f"{sys.executable} {EXAMPLES}/with_asyncio.py"),
    "node": ("true", f"node {EXAMPLES}/cron.mjs"),
    "go": (f"{ROOT}/bindings/go/repo-go build -C {EXAMPLES}/go -o $PWD/cron .", "./cron"),
    "csharp": (
        f"cp {EXAMPLES}/Cron.cs . && {ROOT}/bindings/csharp/build.sh $PWD/Cron.cs",
        f"{ROOT}/tools/dotnet.sh Cron.exe",
    ),
    # The suite's build step has built it.
    "rust": ("true", f"{ROOT}/target/debug/examples/cron"),
    "cpp": (f"c++ -std=c++17 {INCLUDE} {EXAMPLES}/cron.cpp -o cron {LINK}", "./cron"),
    "c": (f"cc {INCLUDE} {EXAMPLES}/cron.c -o cron {LINK}", "./cron"),
}


class Service:
    """The replicas of one program, and a member that watches them."""

    def __init__(self, stack: contextlib.ExitStack, folder: Path) -> None:
        self.stack = stack
        self.folder = folder
        self.witness = stack.enter_context(Node(bind="127.0.0.1:0"))
        self.replicas: dict[str, subprocess.Popen[bytes]] = {}

    def start(self, name: str, command: str) -> None:
        settings = {"ID": name, "BIND": "127.0.0.1:0", "SEEDS": self.witness.address}
        env = os.environ | {f"CLUSTER_GOSSIP_{key}": value for key, value in settings.items()}
        arguments = [*shlex.split(command), "out/reports"]
        with (self.folder / name).open("w") as log:
            process = subprocess.Popen(arguments, cwd=self.folder, env=env, stdout=log, stderr=log)
        self.replicas[name] = self.stack.enter_context(process)
        self.stack.callback(process.kill)
        self.stack.callback(lambda: print(self.read(name)))

    def read(self, name: str) -> str:
        path = self.folder / name
        return path.read_text() if path.exists() else ""

    def last_term(self) -> int:
        return max((int(it.split()[-1]) for it in self.read("out/reports").splitlines()), default=0)

    def check(self) -> str:
        command = [COMMAND, "-a", self.witness.address, "check"]
        return subprocess.run(command, capture_output=True, text=True, check=False).stdout

    def terminate(self, name: str) -> None:
        process = self.replicas.pop(name)
        process.terminate()
        assert process.wait(LIMIT_SECONDS) in (0, -signal.SIGTERM)

        def has_left() -> bool:
            members = self.witness.members(departed=True)
            return any(it.id == name and it.status == MemberStatus.LEFT for it in members)

        until(f"{name} has left", has_left)


@pytest.mark.parametrize("language", PROGRAMS)
def test_job_recovers_from_an_outage_and_fails_over(language: str, tmp_path: Path) -> None:
    build, command = PROGRAMS[language]
    subprocess.run(["sh", "-c", build], cwd=tmp_path, check=True)
    with contextlib.ExitStack() as stack:
        service = Service(stack, tmp_path)
        service.witness.share("reports/paused", "ture")
        for name in "ab":
            service.start(name, command)

        # The output directory does not exist yet.
        until("both have failed", lambda: all("is retried" in service.read(it) for it in "ab"))
        assert all(service.read(it).count('"reports/paused" is ignored') == 1 for it in "ab")
        (tmp_path / "out").mkdir()
        first = until("the job runs", service.last_term)
        until("check shows the failure", lambda: "job_failed" in service.check())
        assert "shared_value" in service.check()

        service.terminate(
            until("the leader is known", lambda: service.witness.leader("reports")).id
        )
        until("the other replica takes over", lambda: service.last_term() > first)

        [last] = service.replicas
        failures = service.read(last).count("is retried")
        (tmp_path / "out").rename(tmp_path / "moved")
        until("it backs off", lambda: service.read(last).count("is retried") > failures)
        service.terminate(last)
