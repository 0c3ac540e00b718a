"""Runs the workers, publishers and clients of one test application."""

from __future__ import annotations

import itertools
import os
import subprocess
from contextlib import ExitStack
from functools import cached_property
from pathlib import Path

from adapters import Adapter
from clients import TIMEOUT, Client
from lab import FAR, NEAR, Process

SEEDS = f"{NEAR},{FAR}"
SECRET = os.urandom(24).hex()


class Worker(Process):
    """A server with its child processes, or a job."""

    def __init__(self, command: list[str | Path], settings: dict[str, str], log: Path) -> None:
        variables = {f"CLUSTER_GOSSIP_{name.upper()}": value for name, value in settings.items()}
        super().__init__(
            command,
            log.stem,
            env={**os.environ, **variables},
            stdin=subprocess.DEVNULL,
            stderr=log,
            start_new_session=True,
        )

    @cached_property
    def port(self) -> int:
        return int(self.read_line(what="its port"))


class Service(ExitStack):
    """Sets only the cluster name, and the secret that seeds need. All else has its default."""

    def __init__(self, adapter: Adapter, folder: Path) -> None:
        super().__init__()
        self.adapter, self.cluster = adapter, f"chat-{os.urandom(4).hex()}"
        self._logs = (folder / f"process-{number}.log" for number in itertools.count())

    def run(self, *arguments: str, **settings: str) -> Worker:
        command = [*self.adapter.command, *arguments]
        if "seeds" in settings:
            settings.setdefault("secret", SECRET)
        worker = Worker(command, {"cluster": self.cluster, **settings}, next(self._logs))
        self.callback(lambda: print(f"--- {worker.name}\n{worker.log()}"))
        return self.enter_context(worker)

    def start(self, count: int) -> list[Worker]:
        return [self.run("serve") for _ in range(count)]

    def connect(self, worker: Worker) -> Client:
        client = self.adapter.client(worker.port)
        self.callback(client.close)
        return client

    def publish(self, room: str, count: int, **settings: str) -> None:
        assert self.run("publish", room, str(count), **settings).wait(TIMEOUT) == 0
