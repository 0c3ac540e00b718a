"""examples/scheduler in three processes. `tools/setup.sh test-all` installs APScheduler."""

from __future__ import annotations

import os
import re
import socket
import subprocess
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import NamedTuple

import pytest
from conftest import PACKAGE, PATIENCE, ROOT, cluster_name, until

EXAMPLE = ROOT / "examples/scheduler/cron.py"
#: The indented blocks of the example's docstring: for one host, and for three.
COMMANDS = re.findall(r"(?m)(?:^    .+\n)+", EXAMPLE.read_text().split('"""')[1])


class Run(NamedTuple):
    second: int
    term: int
    member: str


def free_ports(count: int) -> range:
    """Consecutive ports that nothing uses, because a node contacts all ports of its range."""
    while True:
        with suppress(OSError, OverflowError), ExitStack() as stack:
            first = 0
            for offset in range(count):
                for kind in socket.SOCK_DGRAM, socket.SOCK_STREAM:
                    probe = stack.enter_context(socket.socket(type=kind))
                    probe.bind(("127.0.0.1", first + offset))
                    first = first or probe.getsockname()[1]
            return range(first, first + count)


def on_loopback(command: str) -> str:
    """Gives a command its own cluster and ports, and each host a loopback address."""
    ports = free_ports(10)
    words = {"4711": str(ports[0]), "4720": str(ports[-1]), "shop": cluster_name()}
    words.update({"web": "127.0.0.", "=:": "=127.0.0.$HOST:", "python": "exec python -B"})
    return re.sub("|".join(words), lambda match: words[match[0]], command)


def start(stack: ExitStack, command: str, host: str, log: Path) -> subprocess.Popen[bytes]:
    path = f"{ROOT}/build/venv-servers/bin:{os.environ['PATH']}"
    variables = {"HOST": host, "CLUSTER_GOSSIP_ID": host, "PATH": path, "PYTHONPATH": str(PACKAGE)}
    # The commands for three hosts expect the application's secret.
    variables["SECRET_KEY"] = "only-for-the-tests-of-the-scheduler-example"
    environment, shell = {**os.environ, **variables}, ["/bin/bash", "-c", command]
    with log.open("ab") as out:
        process = subprocess.Popen(shell, cwd=EXAMPLE.parent, env=environment, stdout=out)
    stack.enter_context(process)
    stack.callback(process.kill)
    return process


def runs(log: Path) -> list[Run]:
    lines = [line.split() for line in log.read_text().split("\n")[:-1]]
    return sorted(Run(int(words[1]), int(words[6]), words[3]) for words in lines)


@pytest.mark.slow
@pytest.mark.parametrize("written", COMMANDS, ids=["one host", "three hosts"])
def test_job_runs_on_one_member_and_survives_its_crash(written: str, tmp_path: Path) -> None:
    log, command = tmp_path / "runs", on_loopback(written)
    with ExitStack() as stack:
        processes = {name: start(stack, command, name, log) for name in "123"}
        until("the job has run three times", lambda: len(runs(log)) >= 3)
        crashed = processes.pop(runs(log)[-1].member)
        crashed.kill()
        crashed.wait(PATIENCE)
        before = len(runs(log))
        until("another member runs it", lambda: len(runs(log)) >= before + 2)
        for process in processes.values():
            process.terminate()
        assert [process.wait(PATIENCE) for process in processes.values()] == [0, 0]
    found = runs(log)
    assert len({run.member for run in found}) >= 2
    # Sets, because a busy machine can delay one run into the second of its successor.
    assert len({run.second for run in found}) == len(set(found))
    assert [run.term for run in found] == sorted(run.term for run in found)
