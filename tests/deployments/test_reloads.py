"""Reloads under HTTP load fail no request and lose no message.

The services are examples/flags in gunicorn and examples/counter under PM2. RELOADS sets the number
of reloads. RELOADS_SEED repeats the choices, but not the timing.
"""

from __future__ import annotations

import collections
import contextlib
import http.client
import itertools
import json
import os
import random
import re
import shutil
import signal
import socket
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from support.checkout import ROOT
from support.ports import free_ports
from support.waiting import LIMIT_SECONDS, until

# support.checkout puts the binding on the path.
# isort: split
from cluster_gossip import Kind, Node

RELOADS = int(os.environ.get("RELOADS", "50"))
CLIENTS = 6
# Starting several interpreters at once takes long on a small machine.
START_SECONDS = 5 * LIMIT_SECONDS
pytestmark = pytest.mark.slow


class Load:
    """Clients that call `send(name, key)` in a loop, with a new name each time."""

    def __init__(self, send) -> None:
        seed = int(os.environ.get("RELOADS_SEED", random.randrange(1 << 32)))
        print(f"RELOADS_SEED={seed}")
        self.send, self.random = send, random.Random(seed)
        self.numbers = itertools.count()
        self.succeeded: list[str] = []
        self.failed: list[str] = []
        self.done = threading.Event()

    def run_client(self) -> None:
        while not self.done.wait(0.01):
            name = f"hit-{next(self.numbers)}"
            try:
                self.send(name, f"key-{self.random.randrange(100)}")
                self.succeeded.append(name)
            except (AssertionError, OSError, http.client.HTTPException) as error:
                self.failed.append(repr(error))

    def until_more(self) -> None:
        goal = len(self.succeeded) + CLIENTS
        until("requests succeed", lambda: len(self.succeeded) >= goal, START_SECONDS)

    def during_reloads(self, reload) -> None:
        with ThreadPoolExecutor(CLIENTS) as pool:
            clients = [pool.submit(self.run_client) for _ in range(CLIENTS)]
            try:
                for number in range(RELOADS):
                    self.until_more()
                    reload(number)
                self.until_more()
            finally:
                self.done.set()
        for client in clients:
            client.result()
        print(f"{RELOADS} reloads: {len(self.succeeded)} succeeded, {len(self.failed)} failed")


class Witness:
    """A member that stays through all reloads, and records messages and losses."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.received = collections.defaultdict(list)
        self.losses: list[str] = []
        node.on_change(self.on_death, kinds=Kind.MEMBER_DEAD)

    def on_death(self, change) -> None:
        self.losses.append(f"{change.member} was declared dead")

    def on_message(self, change) -> None:
        if change.gap:
            self.losses.append(f"a gap in {change.key} of {change.member}")
        if change.entry:
            value = change.value
            self.received[change.key].append(value["id"] if isinstance(value, dict) else value)

    def until_workers(self, topic: str, count: int, gone=()) -> set[str]:
        """Waits until `count` workers listen, and none of `gone` is a member any more."""

        def workers() -> set[str] | None:
            members = {member.id for member in self.node.members() if not member.is_self}
            is_settled = members == set(self.node.listeners(topic)) and not members & set(gone)
            return members if is_settled and len(members) == count else None

        return until(f"{count} workers listen", workers, START_SECONDS)

    def problems(self, topic: str, names: list[str]) -> list[str]:
        with contextlib.suppress(AssertionError):
            until(topic, lambda: set(names) <= set(self.received[topic]))
        counts = collections.Counter(self.received[topic])
        return [f"{topic} arrived {counts[name]} times" for name in names if counts[name] != 1]


@pytest.fixture
def witness():
    first = free_ports()
    ports = f"127.0.0.1:{first}-{first + 9}"
    cluster = "prices"
    with Node(cluster=cluster, bind=ports, weight=0) as node:
        made = Witness(node)
        made.env = {
            **os.environ,
            "CLUSTER_GOSSIP_CLUSTER": cluster,
            "CLUSTER_GOSSIP_BIND": ports,
            "CLUSTER_GOSSIP_SEEDS": ports,
        }
        yield made


def call(port: int, method: str, path: str, headers: dict[str, str], body=None) -> None:
    """Sends one request on a new connection, without any retry."""
    client = http.client.HTTPConnection("127.0.0.1", port, timeout=LIMIT_SECONDS)
    with contextlib.closing(client):
        client.request(method, path, body, {"Connection": "close", **headers})
        response = client.getresponse()
        content = response.read()
        if response.status not in (200, 204):
            raise AssertionError(f"{response.status} {content.decode()}")


def assert_none(problems: list[str]) -> None:
    kinds = collections.Counter(re.sub(r"\b[0-9a-f]{32}\b", "ID", text) for text in problems)
    assert not kinds, "\n".join(f"{count} x {text}" for text, count in kinds.most_common())


@contextlib.contextmanager
def gunicorn(folder, env, log):
    """Starts one replica of the reference service. Yields its process and its port."""
    folder.mkdir()
    example = ROOT / "examples" / "flags"
    with socket.create_server(("127.0.0.1", 0)) as listener:
        url = f"http://127.0.0.1:{listener.getsockname()[1]}"
        command = [
            ROOT / "build" / "venv-servers" / "bin" / "gunicorn",
            *("--workers=2", "--worker-class=asgi", "--timeout=600"),
            *(f"--bind=fd://{listener.fileno()}", f"--pythonpath={example}", "app:app"),
        ]
        process = subprocess.Popen(
            command,
            cwd=folder,
            env={**env, "HOME": str(folder), "XDG_RUNTIME_DIR": str(folder), "URL": url},
            pass_fds=[listener.fileno()],
            stderr=log,
            start_new_session=True,
        )
        port = listener.getsockname()[1]
    try:
        yield process, port
    finally:
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def test_reference_service_in_gunicorn(witness, tmp_path):
    topic, log_path = "invalidate/prices", tmp_path / "log"
    witness.node.on_change(witness.on_message, kinds=Kind.APPENDED, key=topic, initial=True)
    env = {
        **witness.env,
        "DATABASE": str(tmp_path / "prices.db"),
        "RATE_LIMIT": str(10**9),
        "RATE_TIMEOUT": "30",
        "REPORT_SCHEDULE": "1s",
        "PYTHONPYCACHEPREFIX": str(tmp_path / "bytecode"),
    }
    with contextlib.ExitStack() as stack:
        log = stack.enter_context(log_path.open("a"))
        stack.callback(lambda: print(log_path.read_text()))
        # Two replicas, so that one keeps asking the owners in the other while they leave.
        replicas, workers = [], []
        for name in "ab":
            replicas.append(stack.enter_context(gunicorn(tmp_path / name, env, log)))
            found = witness.until_workers("rate-limit", 2 * len(replicas))
            workers.append(found.difference(*workers))

        def send(name: str, user: str) -> None:
            _, port = replicas[int(name.removeprefix("hit-")) % 2]
            headers = {"X-User": user, "Content-Type": "application/json"}
            call(port, "PUT", f"/prices/{name}", headers, json.dumps({"cents": 1}))

        def reload(number: int) -> None:
            turn = number % 2
            replicas[turn][0].send_signal(signal.SIGHUP)
            found = witness.until_workers("rate-limit", 4, workers[turn])
            workers[turn] = found - workers[1 - turn]

        load = Load(send)
        load.during_reloads(reload)
        lost = witness.problems(topic, load.succeeded)
        # The rate limit fails open, so only the log shows a failed request to an owner.
        errors = re.findall(r"rate limit not checked.*|Traceback.*", log_path.read_text())
        assert_none([*load.failed, *errors, *lost, *witness.losses])


def test_counter_under_pm2(witness, tmp_path, tmp_path_factory):
    for name in ("service.mjs", "pm2.json"):
        shutil.copy(ROOT / "examples" / "counter" / name, tmp_path)
    (tmp_path / "node_modules").mkdir()
    (tmp_path / "node_modules" / "cluster-gossip").symlink_to(ROOT)
    # A short path, because it holds Unix sockets.
    home, port = tmp_path_factory.mktemp("pm2"), free_ports()
    # Without this file and these variables, PM2 contacts its vendor.
    (home / "touch").touch()
    env = {**witness.env, "PM2_DISABLE_VERSION_CHECK": "1", "PM2_NO_INTERACTION": "true"}
    env.update(PM2_HOME=str(home), PORT=str(port), HOST="127.0.0.1")

    def pm2(*arguments: str) -> None:
        command = [ROOT / "tools/setup/pm2/node_modules/.bin/pm2", "--silent", *arguments]
        subprocess.run(command, cwd=tmp_path, env=env, check=True, timeout=START_SECONDS)

    def reload(_: int) -> None:
        old = witness.until_workers("count", 3)
        pm2("reload", "counter")
        witness.until_workers("count", 3, old)

    topics = ("served", "counted")
    for topic in topics:
        witness.node.on_message(topic, witness.on_message)
    load = Load(lambda name, key: call(port, "POST", f"/{key}", {"X-Request-Id": name}))
    try:
        pm2("start", "pm2.json")
        load.during_reloads(reload)
    finally:
        pm2("kill")
        print(*(path.read_text() for path in home.glob("logs/*error*")))
    lost = [text for topic in topics for text in witness.problems(topic, load.succeeded)]
    exits = re.findall(r"exited with code \[(?!0\]).*|.*SIGKILL.*", (home / "pm2.log").read_text())
    assert_none([*load.failed, *lost, *exits, *witness.losses])
