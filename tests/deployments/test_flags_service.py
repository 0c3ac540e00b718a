"""examples/flags in uvicorn, under HTTP load while replicas come and go.

`tools/setup.sh test-all` installs the server. FLAGS_SEED repeats the choices, but not the timing.
"""

from __future__ import annotations

import collections
import contextlib
import http.client
import json
import os
import random
import re
import signal
import socket
import sqlite3
import subprocess
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from lab import Process
from support.checkout import ROOT
from support.ports import free_ports
from support.waiting import LIMIT_SECONDS, until

# support.checkout puts the binding on the path.
# isort: split
from cluster_gossip import Node

EXAMPLE = ROOT / "examples" / "flags"
PROGRAMS = ROOT / "build" / "venv-servers" / "bin"
# The long timeouts suit a busy machine, and keep the test's connection to each worker open.
OPTIONS = "--log-level warning --timeout-worker-healthcheck 600 --timeout-keep-alive 3600"
WORKERS = 2
MOST_REPLICAS = 8
RATE_LIMIT = 5
PRODUCTS = [f"product-{number}" for number in range(5)]
# Starting many interpreters at once takes long on a small machine.
START_SECONDS = 5 * LIMIT_SECONDS
pytestmark = pytest.mark.slow


def call(client, method, path, body=None, user=None):
    data = None if body is None else json.dumps(body).encode()
    headers = {"Content-Type": "application/json", **({"X-User": user} if user else {})}
    client.request(method, path, data, headers)
    response = client.getresponse()
    content = response.read()
    return response.status, json.loads(content) if response.status == 200 else None


class Replica:
    """One uvicorn server, with a loopback address and a directory of its own."""

    def __init__(self, service: Service, number: int) -> None:
        folder = service.folder / f"replica-{number}"
        folder.mkdir(exist_ok=True)
        environment = {
            **os.environ,
            "CLUSTER_GOSSIP_BIND": service.ranges[number],
            "CLUSTER_GOSSIP_SEEDS": ",".join(service.ranges),
            "DATABASE": str(service.database),
            # Expiry must not hide a lost invalidation.
            "CACHE_TTL": "86400",
            "RATE_LIMIT": str(RATE_LIMIT),
            "RATE_WINDOW": "86400",
            "RATE_TIMEOUT": "30",
            "REPORT_SCHEDULE": "1s",
            "PYTHONDONTWRITEBYTECODE": "1",
            **service.variables,
        }
        with socket.create_server(("127.0.0.1", 0)) as listener:
            self.address = listener.getsockname()
            self.url = environment["URL"] = f"http://127.0.0.1:{self.address[1]}"
            command = [PROGRAMS / "uvicorn", *OPTIONS.split(), "--app-dir", EXAMPLE]
            self.process = Process(
                [*command, f"--workers={service.workers}", f"--fd={listener.fileno()}", "app:app"],
                cwd=folder,
                env=environment,
                pass_fds=[listener.fileno()],
                stdout=None,
                stderr=None,
                start_new_session=True,
            )
        self.count = service.workers
        self.workers: dict[str, http.client.HTTPConnection] = {}

    def connect(self) -> http.client.HTTPConnection:
        return http.client.HTTPConnection(*self.address, timeout=START_SECONDS)

    def call(self, method, path, body=None, user=None):
        with contextlib.closing(self.connect()) as client:
            return call(client, method, path, body, user)

    def until_ready(self) -> None:
        """Opens a connection to each worker, skipping those that were known before."""
        old, self.workers = self.workers, {}

        def has_all() -> bool:
            client = self.connect()
            with contextlib.suppress(ConnectionError):
                status, body = call(client, "GET", "/ready")
                assert status in (200, 503)
                if status == 200 and body["worker"] not in {*old, *self.workers}:
                    self.workers[body["worker"]] = client
                    return len(self.workers) == self.count
            client.close()
            return False

        until("all workers are ready", has_all, START_SECONDS)
        for client in old.values():
            client.close()

    def kill(self) -> None:
        self.process.close()
        for client in self.workers.values():
            client.close()


class Service:
    """The replicas, and what they have acknowledged."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.database = folder, folder / "prices.db"
        self.cluster = "prices"
        self.port = free_ports()
        ports = f"{self.port}-{self.port + 2 * WORKERS - 1}"
        self.ranges = [f"127.0.0.{number + 1}:{ports}" for number in range(MOST_REPLICAS)]
        self.workers = WORKERS
        self.variables: dict[str, str] = {}
        self.started: list[Replica] = []
        # The replicas that a load balancer would use.
        self.serving: dict[int, Replica] = {}
        self.flags = {"sale": False}
        self.prices: dict[str, int] = {}

    def launch(self, number: int) -> Replica:
        self.started.append(Replica(self, number))
        return self.started[-1]

    def start(self, *numbers: int) -> None:
        for number, replica in [(number, self.launch(number)) for number in numbers]:
            replica.until_ready()
            self.serving[number] = replica

    def stop(self, *numbers: int) -> None:
        replicas = [self.serving.pop(number) for number in numbers]
        for replica in replicas:
            replica.process.terminate()
        for replica in replicas:
            assert replica.process.wait(START_SECONDS) == 0

    def crash(self, *numbers: int) -> None:
        for number in numbers:
            self.serving.pop(number).kill()

    def reload(self) -> None:
        for replica in self.serving.values():
            replica.process.send_signal(signal.SIGHUP)
        for replica in self.serving.values():
            replica.until_ready()

    def put(self, path, body) -> None:
        replica = next(iter(self.serving.values()))
        until(f"{path} is written", lambda: replica.call("PUT", path, body)[0] == 204)

    def change_price_unannounced(self, product: str, cents: int) -> None:
        with contextlib.closing(sqlite3.connect(self.database)) as connection, connection:
            connection.execute("REPLACE INTO prices VALUES (?, ?)", (product, cents))

    def ask_all(self, path: str) -> list:
        clients = [one for replica in self.serving.values() for one in replica.workers.values()]
        answers = [call(client, "GET", path) for client in clients]
        assert {status for status, _ in answers} == {200}, path
        return [body for _, body in answers]

    def until_all(self, path: str, expected) -> None:
        def wrong() -> list:
            return [body for body in self.ask_all(path) if body != expected]

        with contextlib.suppress(AssertionError):
            until(path, lambda: not wrong())
        assert wrong() == [], f"{path} should be {expected}"

    def until_one_cluster(self) -> None:
        count = self.workers * len(self.serving)
        until(
            f"each worker sees {count} members",
            lambda: {body["members"] for body in self.ask_all("/ready")} == {count},
        )

    def until_job_runs(self) -> None:
        """A worker that is serving writes a new report."""
        since, replicas = time.time(), list(self.serving.values())
        workers = {worker for replica in replicas for worker in replica.workers}

        def has_run() -> bool:
            report = replicas[0].call("GET", "/report")[1]
            return bool(report) and report["taken_at"] > since and report["worker"] in workers

        until("the scheduled job runs", has_run)

    def check_job_history(self, log: str) -> None:
        with contextlib.closing(sqlite3.connect(self.database)) as connection:
            runs = connection.execute(
                "SELECT term, worker FROM reports ORDER BY taken_at, term"
            ).fetchall()
        print(f"{len(runs)} reports in {len(set(runs))} terms")
        assert runs == sorted(runs), "terms never decrease"
        assert len(dict(runs)) == len(set(runs)), "each term has one worker"
        # Fencing keeps a second leader out of the table. Only a write in flight may need it.
        fenced = re.findall(r"fenced off the report of term (\d+)", log)
        assert len(fenced) == len(set(fenced)), "a former leader kept working"

    def check_rate_limit(self) -> None:
        """A user gets exactly the limit, whichever workers serve the requests."""
        clients = [one for replica in self.serving.values() for one in replica.workers.values()]
        user, turns = os.urandom(8).hex(), (clients * RATE_LIMIT)[:RATE_LIMIT] + clients
        statuses = [call(client, "GET", "/flags", user=user)[0] for client in turns]
        assert statuses == [200] * RATE_LIMIT + [429] * len(clients)

    def check(self) -> None:
        """Every worker converges on the acknowledged writes. This also fills every cache."""
        self.until_one_cluster()
        self.until_job_runs()
        self.until_all("/flags", self.flags)
        self.check_rate_limit()
        for product, cents in self.prices.items():
            price = cents * 9 // 10 if self.flags["sale"] else cents
            self.until_all(f"/prices/{product}", {"cents": price})


class Load:
    """One writer and two readers, which send each request to a random replica."""

    def __init__(self, service: Service, seed: int) -> None:
        self.service, self.random = service, random.Random(seed)
        self.statuses: list[int | None] = []
        self.writes = 0
        self.done = threading.Event()

    def send(self, method, path, body=None, user=None) -> int | None:
        """Returns None without a response: a stopping server resets its idle connections."""
        status = None
        if replicas := list(self.service.serving.values()):
            with contextlib.suppress(ConnectionError, http.client.IncompleteRead):
                status, _ = self.random.choice(replicas).call(method, path, body, user)
            self.statuses.append(status)
        return status

    def put(self, path, body) -> None:
        until(f"{path} is written", lambda: self.send("PUT", path, body) == 204, START_SECONDS)

    def write(self) -> None:
        # A new flag each time, so that no later write can hide a loss.
        name, product = f"flag-{self.writes}", self.random.choice(PRODUCTS)
        self.put(f"/flags/{name}", {"enabled": True})
        self.service.flags[name] = True
        self.put(f"/prices/{product}", {"cents": 1000 + 10 * self.writes})
        self.service.prices[product] = 1000 + 10 * self.writes
        self.writes += 1

    def read(self) -> None:
        path = self.random.choice(["/flags", *(f"/prices/{one}" for one in PRODUCTS)])
        self.send("GET", path, user=f"user-{self.random.randrange(200)}")

    def repeat(self, action, pause: float) -> None:
        while not self.done.wait(pause):
            action()

    @contextlib.contextmanager
    def during(self, step: str) -> Iterator[None]:
        """Runs the load before, during and after a step, and then checks the service."""
        self.statuses.clear()
        self.done.clear()
        with ThreadPoolExecutor() as pool:
            jobs = [(self.write, 0.1), (self.read, 0.05), (self.read, 0.05)]
            clients = [pool.submit(self.repeat, *job) for job in jobs]
            try:
                self.until_more_writes()
                yield
                self.until_more_writes()
            finally:
                self.done.set()
        for client in clients:
            client.result()
        print(f"{step}: {dict(collections.Counter(self.statuses))}")
        assert set(self.statuses) <= {200, 204, 429, 503, None}
        self.service.check()

    def until_more_writes(self) -> None:
        goal = self.writes + 3
        until("writes are acknowledged", lambda: self.writes >= goal)


@pytest.fixture
def service(tmp_path: Path) -> Iterator[Service]:
    made = Service(tmp_path)
    yield made
    for replica in made.started:
        replica.kill()


def test_scaling_reload_and_restart_lose_nothing(service: Service, capfd) -> None:
    seed = int(os.environ.get("FLAGS_SEED", random.randrange(1 << 32)))
    print(f"FLAGS_SEED={seed}")
    load = Load(service, seed)
    service.start(0)
    service.check()
    # Every worker that starts from here on offers the default, which must not win.
    service.put("/flags/sale", {"enabled": True})
    service.flags["sale"] = True
    for product in PRODUCTS:
        service.put(f"/prices/{product}", {"cents": 100})
        service.prices[product] = 100

    with load.during("1 replica"):
        pass
    with load.during("3 replicas"):
        service.start(1, 2)
    with load.during("crash of the leader's replica"):
        leader = service.serving[0].call("GET", "/report")[1]["worker"]
        (number,) = (n for n, replica in service.serving.items() if leader in replica.workers)
        service.crash(number)
    with load.during("rollout"):
        service.start(number)
        for other in {0, 1, 2} - {number}:
            service.stop(other)
            service.start(other)
    with load.during("8 replicas"):
        service.start(3, 4, 5, 6, 7)
    with load.during("2 replicas"):
        service.stop(0, 1, 2, 3, 4, 5)
    with load.during("reload"):
        service.reload()
    with load.during("full restart"):
        service.stop(6, 7)
        service.start(6, 7)
    with load.during("crash, and restart with an outdated file first"):
        service.crash(6, 7)
        service.start(0)
        service.start(6, 7)
    service.stop(0, 6, 7)

    output, errors = capfd.readouterr()
    print(output, errors)
    assert "Traceback" not in errors
    service.check_job_history(errors)


def test_flag_of_another_type_is_off_and_logged(service: Service, capfd) -> None:
    service.start(0)
    service.until_one_cluster()
    service.change_price_unannounced("tea", 100)
    with Node(cluster=service.cluster, bind="127.0.0.1:0", seeds=service.ranges[0]) as operator:
        operator.wait_synced(LIMIT_SECONDS)
        endpoints = until("the service is registered", operator.service("prices").endpoints)
        assert endpoints == [service.serving[0].url]
        # The typo leaves the last good value in effect.
        for value, cents in (True, 90), (0, 100), ("ture", 100):
            operator.share("flags/sale", value)
            service.until_all("/prices/tea", {"cents": cents})
        service.until_all("/flags", {"sale": False})
    until("it is logged", lambda: '"flags/sale" is ignored' in capfd.readouterr().err)


def test_lost_invalidations_clear_the_cache(service: Service) -> None:
    service.start(0)
    service.until_one_cluster()
    service.change_price_unannounced("tea", 1)
    service.until_all("/prices/tea", {"cents": 1})
    service.change_price_unannounced("tea", 2)
    assert service.ask_all("/prices/tea") == [{"cents": 1}] * WORKERS, "the price is cached"

    with Node(cluster=service.cluster, bind="127.0.0.1:0") as publisher:
        # The journal drops the first message before any worker can receive it.
        publisher.append("invalidate/prices", "tea", keep=1)
        publisher.append("invalidate/prices", "coffee", keep=1)
        publisher.reconfigure(seeds=service.ranges[0])
        service.until_all("/prices/tea", {"cents": 2})

        # The publisher crashes between its commit and its invalidation.
        service.change_price_unannounced("tea", 3)
        publisher.kill()
        service.until_all("/prices/tea", {"cents": 3})


def test_rate_limit_fails_open_if_the_owner_is_silent(service: Service) -> None:
    service.workers, service.variables = 1, {"RATE_LIMIT": "0", "RATE_TIMEOUT": "1"}
    service.start(0)

    def status(user: str) -> int:
        return service.serving[0].call("GET", "/flags", user=user)[0]

    assert status("x" * 300) == 422
    settings = {"cluster": service.cluster, "seeds": service.ranges[0]}
    with Node(bind="127.0.0.1:0", **settings) as owner:
        requests = owner.listen("rate-limit", replies=True)
        owner.wait_listening(LIMIT_SECONDS)
        user = next(filter(owner.owns, map(str, range(1000))))
        until("the owner is asked in vain", lambda: status(user) == 200 and requests.take(0))
    until("the worker owns the user", lambda: status(user) == 429)


def test_unsynced_worker_answers_503_and_bad_input_422(service: Service) -> None:
    seed = f"127.0.0.2:{service.port}"
    # One worker that is not its own seed can never bootstrap a cluster.
    service.workers, service.variables = 1, {"CLUSTER_GOSSIP_SEEDS": seed}
    replica = service.launch(0)
    for path in "/ready", "/flags", "/prices/tea":
        assert replica.call("GET", path)[0] == 503
    assert replica.call("PUT", "/flags/sale", {"enabled": True})[0] == 503

    with Node(cluster=service.cluster, bind=seed):
        replica.until_ready()
        until("the default is set", lambda: replica.call("GET", "/flags")[1] == {"sale": False})
        assert replica.call("GET", "/prices/tea")[0] == 404
        assert replica.call("PUT", f"/flags/{'x' * 300}", {"enabled": True})[0] == 422
        assert replica.call("PUT", "/prices/tea", {"cents": 1 << 64})[0] == 422


OVERTAKEN_LOAD = """
import asyncio
from cache import Cache
from cluster_gossip import Node

async def main():
    database = {"tea": 1}

    async def load(key):
        value = database[key]
        if value == 1:
            database[key] = 2
            cache.invalidate(key)
        return value

    async with Node(bind="127.0.0.1:0") as node:
        cache = Cache(node, "invalidate", load, ttl=86400)
        print(await cache.get("tea"), await cache.get("tea"))

asyncio.run(main())
"""


def test_value_invalidated_during_its_load_is_not_cached() -> None:
    command = [PROGRAMS / "python", "-B", "-c", OVERTAKEN_LOAD]
    assert subprocess.check_output(command, cwd=EXAMPLE, timeout=LIMIT_SECONDS) == b"1 2\n"
