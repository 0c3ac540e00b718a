"""examples/router routes by zone, session and load, and survives the loss of a worker."""

import contextlib
import http.client
import os
import socket
import subprocess

import pytest
from lab import Process
from support.checkout import ROOT
from support.waiting import LIMIT_SECONDS, until, until_equal

import cluster_gossip  # isort: skip (support.checkout makes it available)

EXAMPLE = ROOT / "examples/router"
SESSIONS = [f"user{n}" for n in range(40)]

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def program(tmp_path_factory):
    built = tmp_path_factory.mktemp("go") / "router"
    build = [ROOT / "bindings/go/repo-go", "build", "-C", EXAMPLE, "-o", built, "."]
    subprocess.run(build, check=True)
    return built


class Fleet(contextlib.ExitStack):
    """The workers a1, a2 and b1, and a router in zone a."""

    def start_all(self, program, capacity):
        self.seed = self.enter_context(cluster_gossip.Node(cluster="inference", bind="127.0.0.1:0"))
        python = [ROOT / "build/venv-embedding/bin/python", "-B", EXAMPLE / "worker.py"]
        worker = [*python, f"--capacity={capacity}", "--seconds=0"]
        self.workers = {name: self.start(worker, name) for name in ["a1", "a2", "b1"]}
        until_equal("the workers", lambda: len(self.seed.service("model").instances()), 3)
        router = self.start([program, "-http", "127.0.0.1:0"], "a-router")
        self.port = int(router.read_line().rpartition(":")[2])
        until_equal("the workers in use", lambda: {self.ask() for _ in range(4)}, {"a1", "a2"})

    def start(self, command, name):
        settings = {"NAME": name, "ZONE": name[0], "BIND": "127.0.0.1:0"}
        settings["SEEDS"] = self.seed.address
        variables = {f"CLUSTER_GOSSIP_{key}": value for key, value in settings.items()}
        return self.enter_context(Process(command, name, env={**os.environ, **variables}))

    def ask(self, session=""):
        """Returns the name of the worker that has answered."""
        router = http.client.HTTPConnection("127.0.0.1", self.port, timeout=LIMIT_SECONDS)
        with contextlib.closing(router):
            router.request("POST", "/", "hello", {"Session": session})
            name, _, answer = router.getresponse().read().decode().partition(": ")
        assert answer == "HELLO\n"
        return name

    def occupy(self, name):
        """Starts a request at a worker whose body is incomplete until the result is closed."""
        url = next(it.url for it in self.seed.service("model").instances() if it.name == name)
        address = ("127.0.0.1", int(url.rpartition(":")[2]))
        connection = self.enter_context(socket.create_connection(address))
        connection.sendall(b"POST / HTTP/1.0\r\nContent-Length: 1\r\n\r\n")
        return connection


@pytest.fixture
def fleet():
    with Fleet() as started:
        yield started


def test_sessions_stay_in_the_zone_and_only_those_of_a_lost_worker_move(fleet, program):
    fleet.start_all(program, capacity=1000)
    placed = {session: fleet.ask(session) for session in SESSIONS}
    assert set(placed.values()) == {"a1", "a2"}
    assert {session: fleet.ask(session) for session in SESSIONS} == placed

    fleet.workers["a1"].kill()
    assert {fleet.ask(session) for session in SESSIONS} == {"a2"}
    assert fleet.workers["a2"].stop() == 0
    assert {fleet.ask(session) for session in SESSIONS} == {"b1"}


def test_requests_avoid_busy_workers_until_all_are_busy(fleet, program):
    fleet.start_all(program, capacity=1)
    first, _ = fleet.occupy("a1"), fleet.occupy("a2")
    until("zone b takes over", lambda: fleet.ask() == "b1")
    fleet.occupy("b1")
    until("busy workers are used", lambda: fleet.ask() == "a2")
    first.sendall(b"x")
    until_equal("the free worker", lambda: {fleet.ask() for _ in range(3)}, {"a1"})


def test_guide_shows_the_routing_logic_and_it_fits_in_25_lines():
    source = (EXAMPLE / "route.go").read_text()
    logic = source[source.index("// RoundTrip") :]
    assert logic in (EXAMPLE / "README.md").read_text()
    assert len(logic.splitlines()) <= 25
