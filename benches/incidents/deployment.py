"""One system's servers and workers. Each has its own host in the lab."""

from __future__ import annotations

import math
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

from scoring import History
from servers import ROOT, SERVERS, WORKER

sys.path.append(str(ROOT / "tests"))
from lab import LabError, Network, Process

WORKERS = 3
MESSAGE_BYTES = 200
# Covers TCP's retransmission backoff after the longest outage.
PATIENCE_SECONDS = 60


class Worker:
    def __init__(self, host: int, process: Process, output: Path) -> None:
        self.host = host
        self.history = History()
        self._process = process
        self._output = output
        self._lines_read = 0

    def set_message_size(self, size: int) -> None:
        """The first call starts the traffic, and 0 ends it."""
        self._process.send(str(size))

    def read(self) -> None:
        complete = self._output.read_text().split("\n")[:-1]
        for line in complete[self._lines_read :]:
            self.history.add(line)
        self._lines_read = len(complete)

    def retire(self) -> int:
        """Records that the worker is about to be stopped. Returns its host."""
        self.history.stopped = time.monotonic()
        return self.host


class Deployment(Network):
    def __init__(self, system: str, logs: Path) -> None:
        super().__init__(subnet="192.0.2")
        self._system = system
        self._logs = logs
        # In memory, so that a slow disk does not count against a server.
        self._data = Path(self.enter_context(tempfile.TemporaryDirectory(dir="/dev/shm")))
        self.servers: list[int] = []
        # The first is the caller.
        self.workers: list[Worker] = []

    def deploy(self, servers: int) -> None:
        self._logs.mkdir(parents=True)
        self.servers = [self._new_host() for _ in range(servers)]
        for host in self.servers:
            self.start_server(host)
        for role in ["caller", *["worker"] * WORKERS]:
            self.add_worker(role)
        self.require("a leader", lambda: any(each.terms for each in self.histories()))

    def start_server(self, host: int) -> None:
        address = self.address(host)
        folder = self._data / address
        folder.mkdir(mode=0o700, exist_ok=True)
        cluster = [self.address(server) for server in self.servers]
        for command in SERVERS[self._system](address, cluster, folder):
            self._start(host, command, f"server-{address}")

    def add_worker(self, role: str = "worker") -> Worker:
        """Starts a process on a new host, and waits until it has subscribed."""
        name, host = f"{role}{len(self.workers)}", self._new_host()
        command = [WORKER, self._system, role, name, *map(self.address, self.servers)]
        worker = Worker(host, self._start(host, command, name), self._logs / f"{name}.out")
        self.workers.append(worker)
        self.require(f"{name} to subscribe", lambda: worker.history.times["ready"])
        return worker

    def running(self) -> list[Worker]:
        return [worker for worker in self.workers if worker.history.stopped == math.inf]

    def histories(self) -> list[History]:
        return [worker.history for worker in self.workers]

    def leader(self) -> Worker:
        self.refresh()
        return max(self.running(), key=lambda worker: max(worker.history.terms, default=0))

    def follower(self) -> Worker:
        leader = self.leader()
        return next(worker for worker in self.running()[1:] if worker is not leader)

    def refresh(self) -> None:
        for processes in self.processes.values():
            for process in processes:
                process.check_running()
        for worker in self.workers:
            worker.read()

    def wait(self, condition: Callable[[], object]) -> bool:
        deadline = time.monotonic() + PATIENCE_SECONDS
        while time.monotonic() < deadline:
            time.sleep(0.5)
            self.refresh()
            if condition():
                return True
        return False

    def require(self, what: str, condition: Callable[[], object]) -> None:
        if not self.wait(condition):
            raise LabError(f"timed out waiting for {what}; see {self._logs}")

    def _new_host(self) -> int:
        host = self.add_host()
        # A rate limit must see single packets, as a real link does.
        self.namespace(host).ip("link set eth0 gso_max_segs 1")
        return host

    def _start(self, host: int, command: list[str], name: str) -> Process:
        logs = {"stdout": self._logs / f"{name}.out", "stderr": self._logs / f"{name}.err"}
        # Linux shares the CPU between sessions, so one busy lab cannot starve another.
        return self.start(host, command, name=name, start_new_session=True, **logs)
