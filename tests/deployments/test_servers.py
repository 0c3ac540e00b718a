"""The recipes of examples/servers in real servers, and the binding under gevent and eventlet.

`tools/setup.sh test-all` installs the servers.
"""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import textwrap
from collections.abc import Iterator
from pathlib import Path
from typing import BinaryIO

import pytest
from lab import Process
from support.checkout import BINDING, ROOT
from support.ports import free_ports
from support.waiting import LIMIT_SECONDS, until

# support.checkout puts the binding on the path.
# isort: split
from cluster_gossip import Change, Kind, Node

HERE = Path(__file__).resolve().parent
RECIPES = ROOT / "examples" / "servers"
PROGRAMS = ROOT / "build" / "venv-servers" / "bin"
# {fd} is a socket of the test, so that no other process can take the port first.
GUNICORN = "gunicorn --workers 2 --bind fd://{fd} wsgi:app"
SERVERS = {
    f"gunicorn {kind}{preload}": f"{GUNICORN} --worker-class {kind}{preload}"
    for kind in ("sync", "gthread", "gevent")
    for preload in ("", " --preload")
}
DJANGO = "django_site:application"
UVICORN = "uvicorn --workers 2 --fd {fd} --timeout-worker-healthcheck 60"
UVICORN_WORKERS = "gunicorn --workers 2 --bind fd://{fd} -k uvicorn.workers.UvicornWorker"
# Without a named file, gunicorn would read the hooks in the folder of the recipes.
SERVERS["Django in gunicorn"] = f"{UVICORN_WORKERS} --config /dev/null {DJANGO}"
RELOADING = list(SERVERS)
SERVERS["Django in uvicorn"] = f"{UVICORN} {DJANGO}"
SERVERS["uvicorn"] = f"{UVICORN} asgi:app"
SERVERS["hypercorn"] = "hypercorn --workers 2 --bind fd://{fd} --graceful-timeout 60 asgi:app"
# A server for each of gunicorn.conf.py, asgi.py and lifespan.py.
ONE_OF_EACH = ["gunicorn sync", "uvicorn", "Django in gunicorn"]
UVICORN_RELOAD = "uvicorn --reload --fd {fd} asgi:app"
pytestmark = pytest.mark.slow


class Cluster:
    """A member that watches the workers of one program."""

    def __init__(self, node: Node, folder: Path) -> None:
        self.node, self.folder = node, folder
        # The list of members would not do: a newcomer replaces the record at its address.
        self.ends: list[Change] = []
        node.on_change(self.ends.append, kinds=Kind.MEMBER_DEAD | Kind.MEMBER_LEFT)
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.recipes = folder / "recipes"
        shutil.copytree(RECIPES, self.recipes, ignore=shutil.ignore_patterns("*.db*"))

    def name_cluster(self, name: str) -> None:
        """Port ranges of concurrent tests can overlap, so each needs its own cluster."""
        for file in "cluster.py", "asgi.py":
            path = self.recipes / file
            path.write_text(re.sub(r'join\("[\w-]+"', f'join("{name}"', path.read_text()))

    def running(self, command: str, output: BinaryIO | None = None, **settings: str) -> Process:
        # The workers skip those ports of the range that are in use.
        first = min(int(self.node.address.rpartition(":")[2]), 65000)
        settings = {
            "cluster": self.node.setting("cluster"),
            "bind": f"127.0.0.1:{first}-{first + 19}",
            "seeds": self.node.address,
            "state_file": str(self.folder / "state"),
            **settings,
        }
        self.name_cluster(settings.pop("cluster"))
        variables = {f"CLUSTER_GOSSIP_{name.upper()}": value for name, value in settings.items()}
        # gunicorn makes its control socket in one of these folders.
        variables.update(HOME=str(self.folder), XDG_RUNTIME_DIR=str(self.folder))
        variables.update(PYTHONPATH=f"{BINDING}:{HERE}")
        name, *arguments = command.format(fd=self.listener.fileno()).split()
        return Process(
            [PROGRAMS / name, *arguments],
            cwd=self.recipes,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
            env={**os.environ, **variables, "PYTHONDONTWRITEBYTECODE": "1"},
            pass_fds=[self.listener.fileno()],
            start_new_session=True,
        )

    def workers(self) -> set[str]:
        return {member.id for member in self.node.members()} - {self.node.id}

    def until_workers(self, count: int, besides: set[str] | None = None) -> set[str]:
        def is_so() -> bool:
            workers = self.workers()
            return len(workers) == count and not workers & (besides or set())

        until(f"there are {count} workers", is_so)
        return self.workers()

    def begin_request(self, length: int) -> socket.socket:
        """Returns a connection on which a worker waits for the body."""
        client = socket.create_connection(self.listener.getsockname(), LIMIT_SECONDS)
        head = "POST / HTTP/1.1\r\nHost: test\r\nConnection: close\r\nExpect: 100-continue\r\n"
        client.sendall(f"{head}Content-Length: {length}\r\n\r\n".encode())
        assert b" 100 " in client.recv(4096)
        return client

    def banner(self, text: str = "") -> tuple[int, object]:
        """Writes the banner unless the text is empty. Returns the status and the banner."""
        client = http.client.HTTPConnection(*self.listener.getsockname(), timeout=LIMIT_SECONDS)
        with contextlib.closing(client):
            client.request("POST" if text else "GET", "/banner", text or None, {"Host": "test"})
            response = client.getresponse()
            return response.status, json.load(response) if response.status == 200 else None

    def assert_all_left(self, count: int) -> None:
        self.until_workers(0)
        until(f"{count} workers have ended", lambda: len(self.ends) >= count)
        assert {change.kind for change in self.ends} == {Kind.MEMBER_LEFT}


def finish_request(client: socket.socket, body: str) -> set[str]:
    with client:
        client.sendall(body.encode())
        response = http.client.HTTPResponse(client)
        response.begin()
        assert response.status == 200
        return set(json.load(response).values())


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[Cluster]:
    with Node(cluster=f"servers-{os.urandom(8).hex()}", bind="127.0.0.1:0") as node:
        node.set("note", "outside")
        made = Cluster(node, tmp_path)
        with made.listener:
            yield made


@pytest.mark.parametrize("server", SERVERS)
def test_request_under_way_at_sigterm_reads_and_writes(cluster: Cluster, server: str) -> None:
    with cluster.running(SERVERS[server]) as program:
        cluster.until_workers(2)
        client = cluster.begin_request(4)
        program.terminate()
        # The idle worker leaves, so the signal has reached the workers.
        (busy,) = cluster.until_workers(1)
        cluster.node.set_and_wait("note", "meanwhile", [busy], LIMIT_SECONDS)
        assert finish_request(client, "last") == {"meanwhile", "last"}
        assert program.wait(LIMIT_SECONDS) == 0
    cluster.assert_all_left(2)
    assert cluster.node.get("note", departed=True)[busy].value == "last"


@pytest.mark.parametrize("server", RELOADING)
def test_replaced_workers_leave(cluster: Cluster, server: str) -> None:
    with cluster.running(f"{SERVERS[server]} --max-requests 1") as program:
        first = cluster.until_workers(2)
        program.send_signal(signal.SIGHUP)
        second = cluster.until_workers(2, besides=first)
        assert finish_request(cluster.begin_request(3), "one") == {"outside", "one"}
        until("its worker is replaced", lambda: len(cluster.workers() - second) == 1)
        # A worker that has just been forked would miss the signal.
        cluster.until_workers(2)
        program.terminate()
        assert program.wait(LIMIT_SECONDS) == 0
    cluster.assert_all_left(5)


def without_other_members() -> dict[str, str]:
    """Settings for a cluster of the workers alone, so that no other member keeps their values."""
    first = free_ports()
    return {"cluster": "workers-only", "bind": f"127.0.0.1:{first}-{first + 9}", "seeds": ""}


def member_ids(settings: dict[str, str]) -> set[str]:
    """Asks through an observer, which cannot hand shared values on to the workers."""
    seeds = settings["bind"]
    with Node(cluster=settings["cluster"], bind="127.0.0.1:0", seeds=seeds, observer=True) as node:
        with contextlib.suppress(TimeoutError):
            node.wait_synced(timeout=1)
        return {member.id for member in node.members()} - {node.id}


@pytest.mark.parametrize("server", [*ONE_OF_EACH, "uvicorn --reload"])
def test_shared_value_survives_reload_and_restart(cluster: Cluster, server: str) -> None:
    settings = without_other_members()
    command, count = (SERVERS[server], 2) if server in SERVERS else (UVICORN_RELOAD, 1)

    def new_workers(old: set[str]) -> set[str]:
        ids = member_ids(settings)
        return ids if len(ids) == count and not ids & old else set()

    with cluster.running(command, **settings) as program:
        first = until("the workers run", lambda: new_workers(set()))
        assert cluster.banner("before the reload") == (200, "before the reload")
        if command == UVICORN_RELOAD:
            (cluster.recipes / "asgi.py").touch()
        else:
            program.send_signal(signal.SIGHUP)
        until("all workers are replaced", lambda: new_workers(first))
        assert cluster.banner() == (200, "before the reload")
        assert cluster.banner("before the restart") == (200, "before the restart")
        program.terminate()
        program.wait(LIMIT_SECONDS)
    with cluster.running(command, **settings):
        assert cluster.banner() == (200, "before the restart")


def test_lifespan_fails_with_the_reason_if_it_cannot_sync(cluster: Cluster, capfd) -> None:
    seed = f"127.0.0.1:{free_ports()}"
    with cluster.running("uvicorn --fd {fd} asgi:app", cluster="late-seed", seeds=seed) as program:
        assert program.wait(LIMIT_SECONDS) != 0
    assert re.search(rf"TimeoutError.*{seed}", capfd.readouterr().err)


@pytest.mark.parametrize("server", ["gunicorn sync", "Django in gunicorn"])
def test_worker_answers_503_until_it_is_synced(cluster: Cluster, server: str) -> None:
    seed = f"127.0.0.1:{free_ports()}"
    # One worker that is not its own seed can never bootstrap a cluster.
    command = SERVERS[server].replace("--workers 2", "--workers 1")
    with cluster.running(command, cluster="late-seed", seeds=seed):
        assert cluster.banner() == (503, None)
        with Node(cluster="late-seed", bind=seed) as node:
            node.share("banner", "from the seed")
            until("the worker is synced", lambda: cluster.banner()[0] != 503)
            until("it has the banner", lambda: cluster.banner() == (200, "from the seed"))
            node.share("banner", b"not a string")
            node.wait_held(node.share("later", 1), "present", timeout=LIMIT_SECONDS)
            assert cluster.banner() == (200, "from the seed"), "it keeps the last good value"


def add_background_tasks(app: Path) -> None:
    """Edits asgi.py as the guide's section on background work describes."""
    guide = (ROOT / "bindings/python/servers.md").read_text()
    section = guide.split("### Flag callbacks, leader jobs and request handlers")[1]
    snippet = section.split("```python\n")[1].split("```")[0]
    indent = " " * 8
    head, tail = app.read_text().split(indent + 'yield {"node": node}\n')
    imports = "import asyncio, os, cluster_gossip\nfrom cluster_gossip import Kind\n"
    head = head.replace("import cluster_gossip\n", imports)
    app.write_text(head + textwrap.indent(snippet, indent) + tail)


@pytest.mark.parametrize("server", ["uvicorn", "hypercorn"])
def test_background_tasks_run_until_shutdown(cluster, server, monkeypatch) -> None:
    monkeypatch.setenv("PYTHONUNBUFFERED", "1")
    add_background_tasks(cluster.recipes / "asgi.py")
    node, log = cluster.node, cluster.folder / "server.log"

    def greetings() -> dict[str, object]:
        return {reply.member: reply.value for reply in node.request_all("greet", "bob")}

    with log.open("ab") as output, cluster.running(SERVERS[server], output) as program:
        workers = cluster.until_workers(2)
        assert until("a worker leads", lambda: node.leader("cron")).id in workers
        until("both workers answer", lambda: greetings() == dict.fromkeys(workers, "hello, bob"))
        node.share("flags/theme", "turquoise")
        until("both workers print the flag", lambda: log.read_text().count("turquoise") == 2)
        program.terminate()
        assert program.wait(LIMIT_SECONDS) == 0
    cluster.assert_all_left(2)
    assert "Traceback" not in log.read_text()


def test_one_port_for_all_workers_names_the_range(
    cluster: Cluster, capfd: pytest.CaptureFixture[str]
) -> None:
    with cluster.running(GUNICORN, bind=cluster.node.address) as program:
        assert program.wait(LIMIT_SECONDS) != 0
    assert "need a port range" in capfd.readouterr().err


def test_django_does_not_start_without_its_node(
    cluster: Cluster, capfd: pytest.CaptureFixture[str]
) -> None:
    with cluster.running(f"uvicorn --fd {{fd}} {DJANGO}", bind=cluster.node.address) as program:
        assert program.wait(LIMIT_SECONDS) != 0
    assert "need a port range" in capfd.readouterr().err


@pytest.mark.parametrize("method", ["fork", "spawn", "forkserver"])
def test_processes_and_pools_leave(
    cluster: Cluster, method: str, capfd: pytest.CaptureFixture[str]
) -> None:
    with cluster.running(f"python jobs.py {method}") as program:
        assert program.wait(LIMIT_SECONDS) == 0
    assert capfd.readouterr().out == "[0, 1, 4, 9, 16]\n"
    # The pool may end before its second worker has met a member.
    cluster.assert_all_left(2)
    assert 25 in [entry.value for entry in cluster.node.get("square", departed=True).values()]


@pytest.mark.parametrize("order", ["nothing", "import", "callback"])
@pytest.mark.parametrize("package", ["gevent", "eventlet"])
def test_waits_let_other_greenlets_run(package: str, order: str) -> None:
    command = [PROGRAMS / "python", HERE / "greenlets.py", package, order]
    env = {**os.environ, "PYTHONPATH": f"{BINDING}:{HERE.parent}"}
    done = subprocess.run(
        command, env=env, capture_output=True, text=True, timeout=LIMIT_SECONDS, check=False
    )
    assert (done.returncode, done.stdout) == (0, "done\n"), done.stderr
