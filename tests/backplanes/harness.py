"""Runs the workers, publishers and clients of one test application."""

from __future__ import annotations

import itertools
import os
import select
import signal
import subprocess
from contextlib import ExitStack, suppress
from functools import cached_property
from pathlib import Path

from adapters import Adapter
from clients import TIMEOUT, Client


class Worker:
    def __init__(self, command: list[str | Path], settings: dict[str, str], log: Path) -> None:
        variables = {f"CLUSTER_GOSSIP_{name.upper()}": value for name, value in settings.items()}
        self._log = log
        with log.open("w") as stderr:
            self.process = subprocess.Popen(
                command,
                env={**os.environ, **variables},
                stdout=subprocess.PIPE,
                stderr=stderr,
                start_new_session=True,
            )

    @cached_property
    def port(self) -> int:
        assert select.select([self.process.stdout], [], [], TIMEOUT)[0], "the worker did not start"
        return int(self.process.stdout.readline())

    def log(self) -> str:
        return self._log.read_text("utf-8", "replace")

    def signal(self, number: int) -> None:
        """Signals the server and its child processes."""
        with suppress(ProcessLookupError):
            os.killpg(self.process.pid, number)

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait(TIMEOUT)

    def kill(self) -> None:
        if self.process.returncode is None:
            self.signal(signal.SIGKILL)
        self.process.communicate()
        print(f"--- {self._log.name}\n{self.log()}")


class Service(ExitStack):
    """Sets only the cluster name, so the adapters run with their default settings."""

    def __init__(self, adapter: Adapter, folder: Path) -> None:
        super().__init__()
        self.adapter, self.cluster = adapter, f"chat-{os.urandom(4).hex()}"
        self._logs = (folder / f"process-{number}.log" for number in itertools.count())

    def run(self, *arguments: str, **settings: str) -> Worker:
        command = [*self.adapter.command, *arguments]
        worker = Worker(command, {"cluster": self.cluster, **settings}, next(self._logs))
        self.callback(worker.kill)
        return worker

    def start(self, count: int) -> list[Worker]:
        return [self.run("serve") for _ in range(count)]

    def connect(self, worker: Worker) -> Client:
        client = self.adapter.client(worker.port)
        self.callback(client.close)
        return client

    def publish(self, room: str, count: int, **settings: str) -> None:
        assert self.run("publish", room, str(count), **settings).process.wait(TIMEOUT) == 0
