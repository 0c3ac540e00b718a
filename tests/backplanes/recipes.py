"""Runs an adapter's recipe, or the framework's Redis adapter, on several hosts.

The scenarios of recipe_incidents.py run on it, for both the tests and the incident benchmark.
"""

from __future__ import annotations

import itertools
import os
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import NamedTuple

from adapters import ADAPTERS, ROOT
from harness import Worker
from lab import Network, UnavailableError, require
from support.waiting import until
from users import User

sys.path.append(str(ROOT / "tests/compat"))
from checkout import build, missing_history

RECIPES = ("channels", "python-socketio-asyncio", "node-socketio", "signalr")
# SignalR's Redis backplane is a NuGet package, and the tests build without NuGet.
WITH_REDIS = RECIPES[:3]
# Seconds after which a message or a gap that has not arrived counts as missing.
PATIENCE = 20


class Server(NamedTuple):
    host: int
    worker: Worker
    user: User


def eventually(probe: Callable[[], object]) -> bool:
    """Like `until`, for a condition whose failure is a result."""
    with suppress(AssertionError):
        return bool(until("", probe, PATIENCE))
    return False


def released_command(name: str) -> list[str | Path]:
    """Builds the current release if necessary, and returns a command that runs its recipe."""
    if reason := missing_history():
        raise UnavailableError(reason)
    release = build()
    (release.root / "build").mkdir(exist_ok=True)
    with suppress(FileExistsError):
        (release.root / "build/dotnet").symlink_to(ROOT / "build/dotnet")
    if name == "signalr":
        # Concurrent runs share the release's directory.
        script = release.root / "bindings/csharp/build.sh"
        subprocess.run(["flock", release.root / "build", script, "signalr"], check=True)
    *interpreter, program = ADAPTERS[name].command
    program = release.root / Path(program).relative_to(ROOT)
    variables = [f"CLUSTER_GOSSIP_LIBRARY={release.library}"]
    variables += [f"PYTHONPATH={release.root}/bindings/python/src"]
    return ["env", *variables, *interpreter, program]


class Site(ExitStack):
    """Hosts that are all seeds. Redis gets another host, which no fault affects.

    Each client runs on the host of its server, so that a fault affects only the backplane.
    """

    def __init__(self, name: str, folder: Path, hosts: int = 3, *, redis: bool = False) -> None:
        super().__init__()
        self.name, self.hosts = name, list(range(1, hosts + 1))
        self.network = self.enter_context(Network(hosts))
        self.redis: Worker | None = None
        self._logs = (folder / f"process-{number}.log" for number in itertools.count())
        self._secret = os.urandom(24).hex()
        backplane = self._start_redis() if redis else "recipe"
        self._variables = [f"CHAT_BACKPLANE={backplane}", f"SECRET_KEY={self._secret}"]

    def serve(self, host: int, *, released: bool = False) -> Server:
        """Starts a worker, and connects a client as soon as the worker accepts it."""
        return self._server(host, self._run(host, ["serve"], released))

    def serve_all(self, *, released: bool = False) -> list[Server]:
        """Starts a worker on each host at the same time, and waits until they have met."""
        workers = [self._run(host, ["serve"], released) for host in self.hosts]
        servers = [self._server(*pair) for pair in zip(self.hosts, workers)]
        self.until_connected(servers)
        return servers

    def run_job(self, host: int, *arguments: str, released: bool = False) -> Worker:
        # A write-only Socket.IO adapter requires a peer by itself.
        needs_variable = self.name in ("channels", "signalr")
        settings = {"require_peer": "on"} if needs_variable else {}
        return self._run(host, list(arguments), released, **settings)

    def connect(self, host: int, worker: Worker) -> User:
        port = worker.port
        with self.network.namespace(host).entered():
            user = User(ADAPTERS[self.name].client(port))
        self.callback(user.close)
        return user

    def identify(self, user: User) -> str:
        return user.ask("tellId" if self.name == "signalr" else "identify")

    def remove(self, caller: User, identity: str, room: str) -> None:
        caller.call("remove", *((identity, room) if self.name == "signalr" else (room, identity)))

    def until_connected(self, servers: list[Server]) -> None:
        """Waits until the client of each server hears the clients of all servers."""
        words = [f"ping-{os.urandom(4).hex()}" for _ in servers]

        def is_connected() -> bool:
            for server, word in zip(servers, words):
                server.user.call("say", "all", word)
            time.sleep(0.1)
            return all(server.user.heard(word) for server in servers for word in words)

        until("all clients hear each other", is_connected)

    @contextmanager
    def slow_link(self, host: int, mbit: float) -> Iterator[None]:
        require("tc")
        ends = [(self.network.namespace(host), "eth0"), (self.network.switch, f"p{host}")]
        for namespace, device in ends:
            namespace.limit_rate(mbit, burst_kb=4, queue_ms=100, device=device)
        yield
        for namespace, device in ends:
            namespace.remove_rate_limit(device)

    def _server(self, host: int, worker: Worker) -> Server:
        return Server(host, worker, self.connect(host, worker))

    def _run(self, host: int, arguments: list[str], released: bool, **settings: str) -> Worker:
        command = released_command(self.name) if released else ADAPTERS[self.name].command
        settings["seeds"] = ",".join(map(self.network.address, self.hosts))
        # The other recipes pass the secret in code.
        if self.name == "signalr":
            settings["secret"] = self._secret
        return self._start(host, ["env", *self._variables, *command, *arguments], settings)

    def _start(self, host: int, command: list[str | Path], settings: dict[str, str]) -> Worker:
        worker = Worker([*self.network.within(host), *command], settings, next(self._logs))
        self.network.adopt(host, worker)
        return worker

    def _start_redis(self) -> str:
        host = self.network.add_host()
        program = ROOT / "build/redis/bin/redis-server"
        self.redis = self._start(host, [program, "--protected-mode", "no", "--save", ""], {})
        while "Ready to accept" not in self.redis.read_line(what="that it is ready"):
            pass
        return f"redis://{self.network.address(host)}"
