"""examples/scheduler in three processes. `tools/setup.sh test-all` installs APScheduler."""

from __future__ import annotations

import os
import subprocess
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

import pytest
from cluster_gossip import Node
from conftest import PACKAGE, PATIENCE, ROOT, until

COMMAND = [ROOT / "build/venv-servers/bin/python", "-B", ROOT / "examples/scheduler/cron.py"]


class Run(NamedTuple):
    second: int
    term: int
    member: str


def start(stack: ExitStack, seed: Node, name: str, log: Path) -> subprocess.Popen[bytes]:
    settings = {"CLUSTER": seed.setting("cluster"), "BIND": "127.0.0.1:0", "SEEDS": seed.address}
    variables = {f"CLUSTER_GOSSIP_{key}": value for key, value in {**settings, "ID": name}.items()}
    environment = {**os.environ, **variables, "PYTHONPATH": str(PACKAGE)}
    with log.open("ab") as out:
        process = stack.enter_context(subprocess.Popen(COMMAND, env=environment, stdout=out))
    stack.callback(process.kill)
    return process


def runs(log: Path) -> list[Run]:
    lines = [line.split() for line in log.read_text().split("\n")[:-1]]
    return sorted(Run(int(words[1]), int(words[6]), words[3]) for words in lines)


@pytest.mark.slow
def test_job_runs_on_one_member_and_survives_its_crash(node: Node, tmp_path: Path) -> None:
    log = tmp_path / "runs"
    with ExitStack() as stack:
        processes = {name: start(stack, node, name, log) for name in "abc"}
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
