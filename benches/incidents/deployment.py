"""One system's servers and workers. Each has its own host: a network namespace on a private switch."""

from __future__ import annotations

import math
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

from scoring import History
from servers import ROOT, SERVERS, WORKER

sys.path.append(str(ROOT / "tests"))
from support.namespaces import Namespace

WORKERS = 3
MESSAGE_BYTES = 200
# Covers TCP's retransmission backoff after the longest outage.
PATIENCE_SECONDS = 60


class Failure(Exception):
    """The lab itself has failed, so its figures would mean nothing."""


class Host:
    def __init__(self, switch: Namespace, number: int, stack: ExitStack) -> None:
        self.address = f"192.0.2.{number}"
        self.processes: list[subprocess.Popen[bytes]] = []
        self._switch = switch
        self._port = f"port{number}"
        self.namespace = stack.enter_context(Namespace(switch))
        stack.callback(self.stop, signal.SIGKILL)
        self.namespace.connect(switch, self._port, "lan", self.address)
        # A rate limit must see single packets, as a real link does.
        self.namespace.ip("link set eth0 gso_max_segs 1")

    def start(self, command: list[str], log: Path) -> subprocess.Popen[bytes]:
        with open(f"{log}.out", "a") as output, open(f"{log}.err", "a") as errors:
            process = subprocess.Popen(
                [*self.namespace.prefix, *command],
                stdin=subprocess.PIPE,
                stdout=output,
                stderr=errors,
                bufsize=0,
                # Linux shares the CPU between sessions, so one busy lab cannot starve another.
                start_new_session=True,
            )
        self.processes.append(process)
        return process

    def signal(self, number: int) -> None:
        for process in self.processes:
            process.send_signal(number)

    def stop(self, number: int) -> None:
        self.signal(number)
        while self.processes:
            self.processes.pop().wait(PATIENCE_SECONDS)

    def disconnect(self) -> None:
        """Drops packets at the switch, so the host still sees a working link."""
        self._switch.ip(f"link set {self._port} nomaster")

    def reconnect(self) -> None:
        self._switch.ip(f"link set {self._port} master lan")

    def lose(self) -> None:
        """Like a power failure: no process sends a farewell or a TCP reset."""
        self.signal(signal.SIGSTOP)
        self.disconnect()
        self.stop(signal.SIGKILL)


class Worker:
    def __init__(self, host: Host, command: list[str], log: Path) -> None:
        self.host = host
        self.history = History()
        self._process = host.start(command, log)
        self._output = Path(f"{log}.out")
        self._lines_read = 0

    def set_message_size(self, size: int) -> None:
        """The first call starts the traffic, and 0 ends it."""
        assert self._process.stdin
        self._process.stdin.write(b"%d\n" % size)

    def read(self) -> None:
        complete = self._output.read_text().split("\n")[:-1]
        for line in complete[self._lines_read :]:
            self.history.add(line)
        self._lines_read = len(complete)

    def retire(self) -> Host:
        """Records that the worker is about to be stopped. Returns its host."""
        self.history.stopped = time.monotonic()
        return self.host


class Lab(ExitStack):
    def __init__(self, system: str, logs: Path) -> None:
        super().__init__()
        self._system = system
        self._logs = logs
        self._hosts: list[Host] = []
        # In memory, so that a slow disk does not count against a server.
        self._data = Path(self.enter_context(tempfile.TemporaryDirectory(dir="/dev/shm")))
        self._switch = self.enter_context(Namespace())
        self.servers: list[Host] = []
        # The first is the caller.
        self.workers: list[Worker] = []

    def start(self, servers: int) -> None:
        self._logs.mkdir(parents=True)
        self._switch.ip("link add lan up type bridge")
        self.servers = [self._new_host() for _ in range(servers)]
        for host in self.servers:
            self.start_server(host)
        for role in ["caller", *["worker"] * WORKERS]:
            self.add_worker(role)
        self.require("a leader", lambda: any(each.terms for each in self.histories()))

    def start_server(self, host: Host) -> None:
        folder = self._data / host.address
        folder.mkdir(mode=0o700, exist_ok=True)
        cluster = [server.address for server in self.servers]
        for command in SERVERS[self._system](host.address, cluster, folder):
            host.start(command, self._logs / f"server-{host.address}")

    def add_worker(self, role: str = "worker") -> Worker:
        """Starts a process on a new host, and waits until it has subscribed."""
        name = f"{role}{len(self.workers)}"
        command = [WORKER, self._system, role, name, *(host.address for host in self.servers)]
        worker = Worker(self._new_host(), command, self._logs / name)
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
        for host in self._hosts:
            if any(process.poll() is not None for process in host.processes):
                raise Failure(f"a process on {host.address} has exited; see {self._logs}")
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
            raise Failure(f"timed out waiting for {what}; see {self._logs}")

    def _new_host(self) -> Host:
        self._hosts.append(Host(self._switch, len(self._hosts) + 1, self))
        return self._hosts[-1]
