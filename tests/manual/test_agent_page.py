"""Runs the CLI examples of the manual and the nginx recipe as they stand.

They use fixed ports, so they run in network namespaces that reach no other network.
"""

from __future__ import annotations

import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import textwrap
from collections.abc import Iterator
from pathlib import Path

import pytest
from lab import Namespace
from support.checkout import ROOT
from support.waiting import LIMIT_SECONDS, until

PROGRAMS = [str(ROOT / name) for name in ("target/debug", "build/nginx/sbin", "build/nginx/bin")]
ENVIRONMENT = {**os.environ, "PATH": ":".join([*PROGRAMS, os.environ["PATH"]])}


def blocks_of(page: str) -> dict[str, str]:
    text = (ROOT / page).read_text(encoding="utf-8")
    found = re.findall(r"^ *```\w+ run=(\S+)\n(.*?)^ *```$", text, re.MULTILINE | re.DOTALL)
    return {name: textwrap.dedent(code) for name, code in found}


class Host:
    """Terminals that share a namespace and a directory."""

    def __init__(self, stack: contextlib.ExitStack, folder: Path, sibling=None) -> None:
        self.stack, self.folder = stack, folder
        self.namespace = stack.enter_context(Namespace(sibling))
        self.enter = [*self.namespace.prefix]

    def start(self, name: str, script: str) -> subprocess.Popen[bytes]:
        with (self.folder / name).open("w") as output:
            process = subprocess.Popen(
                [*self.enter, "sh", "-ec", script],
                cwd=self.folder,
                env=ENVIRONMENT,
                stdin=subprocess.PIPE,
                stdout=output,
                start_new_session=True,
            )
        self.stack.enter_context(process)
        self.stack.callback(end, process)
        return process

    def run(self, script: str) -> str:
        assert self.start("output", script).wait(LIMIT_SECONDS) == 0, script
        return (self.folder / "output").read_text()

    def expect(self, name: str, text: str) -> None:
        path = self.folder / name
        until(f"{name} has {text!r}", lambda: path.exists() and text in path.read_text())


def end(process: subprocess.Popen[bytes], number: int = signal.SIGKILL) -> None:
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, number)


def children(pid: int) -> list[str]:
    tasks = Path(f"/proc/{pid}/task").glob("*/children")
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return [child for task in tasks for child in task.read_text().split()]
    return ["a thread has just ended"]


@pytest.fixture
def host(tmp_path: Path) -> Iterator[Host]:
    with contextlib.ExitStack() as stack:
        yield Host(stack, tmp_path)


@pytest.mark.slow
def test_blocks_of_the_page_work(host: Host) -> None:
    blocks = blocks_of("docs/command.md") | blocks_of("docs/agent.md")
    host.start("seed", blocks.pop("seed"))
    host.expect("seed", ":4711")
    second = host.start("second", blocks.pop("second"))
    host.expect("seed", "set service:orders")
    seen = host.run(blocks.pop("look"))
    assert seen.count(" alive ") == 2 and "http://10.0.0.5:8080" in seen

    host.start("file", blocks.pop("file"))
    host.expect("file", "started")
    assert "role=seed" in host.run("cluster-gossip --config agent.conf members")

    (host.folder / "program.py").write_text(blocks.pop("program"))
    assert host.run(f"{sys.executable} program.py") == "orders are at http://10.0.0.5:8080\n"
    host.expect("seed", "deleted load (its writer has left)")

    (host.folder / "lines").write_text(blocks.pop("lines"))
    host.start("input", "cat lines - | cluster-gossip agent -a 127.0.0.1 --stdin")
    for text in ('set limits {"cpu": 2', "set busy true", "set digest (2 bytes)"):
        host.expect("seed", text)
    assert "skipped line" not in (host.folder / "input").read_text()

    host.start("on-change", blocks.pop("on-change"))
    host.expect("changes.jsonl", "\n")
    end(second, signal.SIGINT)
    host.expect("changes.jsonl", '"deleted"')
    changes = map(json.loads, (host.folder / "changes.jsonl").read_text().splitlines())
    assert [change["entry"]["value"] for change in changes] == ["http://10.0.0.5:8080", None]

    host.run(blocks.pop("values"))
    assert (host.folder / "routes.json").read_text() == '{"eu": 2}'
    assert host.run(blocks.pop("journals")).endswith("\nshop 1.4\ncart 2.0\ncart 2.1\n")
    host.start("listen", f"exec 2>&1\n{blocks.pop('listen')}")
    host.expect("listen", "listening on")
    assert host.run(blocks.pop("request")).endswith(" yes\nsent to 1 member\nHELLO")
    assert blocks == {}

    blocks = blocks_of("docs/backup.md") | blocks_of("docs/reference/cli.md")
    assert host.run(blocks["backup"]).endswith(" 2 unchanged\n")
    host.run("mkdir backups && touch -d '20 days ago' backups/shop.json.20300131T120000.000Z")
    host.run(blocks["scheduled"])
    assert len(list((host.folder / "backups").iterdir())) == 2
    (host.folder / "example.json").write_text(blocks["file"])
    restored = host.run("cluster-gossip -a 127.0.0.1 restore example.json --resume-ttl")
    assert "3 created, 0 updated" in restored


@pytest.mark.slow
@pytest.mark.parametrize("has_secret", [False, True])
def test_agent_listens_beyond_loopback_only_with_a_secret(host: Host, has_secret: bool) -> None:
    secret = 'CLUSTER_GOSSIP_SECRET="$(cluster-gossip keygen)"' if has_secret else ""
    host.start("log", f"{secret} cluster-gossip agent 2>&1")
    host.expect("log", "started")
    addresses = {line.split()[4] for line in host.run("ss -Hlntu").splitlines()}
    assert addresses in ([{"*:4711"}, {"0.0.0.0:4711"}] if has_secret else [{"127.0.0.1:4711"}])
    assert ("listens only on loopback" in (host.folder / "log").read_text()) != has_secret


@pytest.fixture
def remote(host: Host) -> Host:
    """A second host at 10.9.0.2, linked to `host` at 10.9.0.1."""
    other = Host(host.stack, host.folder, host.namespace)
    host.namespace.ip(f"link add eth0 type veth peer name eth0 netns {other.namespace.pid}")
    for number, each in enumerate([host, other], 1):
        each.namespace.ip(f"addr add 10.9.0.{number}/24 dev eth0", "link set eth0 up")
    return other


@pytest.mark.slow
def test_local_seed_of_a_networked_cluster_never_splits_it(host: Host, remote: Host) -> None:
    host.start("first", "cluster-gossip agent -o seal=off")
    host.expect("first", "started")
    remote.start("second", "cluster-gossip agent -a 10.9.0.1:4711 -o seal=off")
    remote.expect("second", "synced")

    host.start("sidecar", "cluster-gossip agent -a 127.0.0.1:4711")
    remote.start("writer", "cluster-gossip agent -a 127.0.0.1:4711 --set service:orders=up")
    host.expect("sidecar", "set service:orders")
    remote.start("listen", "cluster-gossip listen shout --exec 'tr a-z A-Z' 2>&1")
    remote.expect("listen", "listening on")
    host.run("cluster-gossip share flag on --type bool")
    until("the topic is known", lambda: "shout" in host.run("cluster-gossip topics"))
    assert host.run("cluster-gossip request shout hello").split()[-2:] == ["ok", "HELLO"]

    join = "import cluster_gossip; cluster_gossip.join('default', seeds=['127.0.0.1:4711'])"
    program = host.start("program", f'{sys.executable} -c "{join}" 2>&1')
    assert program.wait(LIMIT_SECONDS) == 1
    host.expect("program", "has a member on another host (10.9.0.2:")


@pytest.mark.slow
def test_lead_with_keys_does_not_found_a_plaintext_cluster(host: Host) -> None:
    host.run("umask 077; cluster-gossip keygen > keys; echo keys_file=keys > shop.conf")
    lead = "cluster-gossip --config shop.conf -a 127.0.0.1:4711 -o bind=:4711 lead job -- true"
    assert host.start("lead", f"{lead} 2>&1").wait(LIMIT_SECONDS) != 0
    host.expect("lead", "so it needs encryption")


@pytest.mark.slow
def test_missing_secret_is_diagnosed_without_a_port(host: Host) -> None:
    host.start("agent", 'CLUSTER_GOSSIP_SECRET="$(cluster-gossip keygen)" cluster-gossip agent')
    host.expect("agent", "started")
    assert "its cluster is encrypted" in host.run("! cluster-gossip members 2>&1")


@pytest.mark.slow
def test_first_process_collects_orphans_and_leaves_on_sigterm(host: Host) -> None:
    agent = "cluster-gossip agent --on-change 'sleep 0.1 & echo $! > orphan'"
    outer = host.start("log", f"exec unshare --pid --fork --kill-child {agent}")
    host.expect("orphan", "\n")

    first = int(children(outer.pid)[0])
    until("no child is left", lambda: not children(first))
    os.kill(first, signal.SIGTERM)
    assert outer.wait(LIMIT_SECONDS) == 0
    host.expect("log", "state: left")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "status"),
    [("watch", 143), ("journal log --follow", 143), ("set k v", 0), ("listen t", 0)],
)
def test_command_as_pid_1_exits_on_sigterm(host: Host, command: str, status: int) -> None:
    host.start("seed", "cluster-gossip agent --set k=v")
    host.expect("seed", "started")
    cli = "cluster-gossip -a 127.0.0.1"
    host.run(f"{cli} append log hello")
    outer = host.start("log", f"exec unshare --pid --fork --kill-child {cli} {command} 2>&1")
    host.expect("log", "\n")
    os.kill(int(children(outer.pid)[0]), signal.SIGTERM)
    assert outer.wait(LIMIT_SECONDS) == status


@pytest.mark.slow
def test_nginx_follows_its_backends(host: Host) -> None:
    # As root, nginx would switch to a user and group that this system may not have.
    host.enter += ["unshare", "--map-user=1000", "--map-group=1000"]
    shutil.copytree(ROOT / "examples/nginx", host.folder, dirs_exist_ok=True)
    blocks = blocks_of("examples/nginx/README.md")
    client = "import urllib.request as r; [r.urlopen('http://127.0.0.1:8080/') for _ in range(6)]"

    def start_backend(port: int) -> subprocess.Popen[bytes]:
        script = blocks["backend"].replace("8001", str(port))
        return host.start(f"agent-{port}", f"exec 2>>{port}.log\n{script}")

    def serving() -> set[int]:
        logs = list(host.folder.glob("80*.log"))
        for log in logs:
            log.write_text("")
        if host.start("client", f'python3 -c "{client}"').wait(LIMIT_SECONDS) != 0:
            return set()
        return {int(log.stem) for log in logs if "GET /" in log.read_text()}

    def expect_backends(*ports: int) -> None:
        lines = "".join(f"server 127.0.0.1:{port};\n" for port in ports)
        until(
            f"the file has {ports}", lambda: (host.folder / "upstreams.conf").read_text() == lines
        )
        until(f"nginx uses {ports}", lambda: serving() == set(ports))

    host.start("nginx", blocks["nginx"])
    host.expect("nginx.pid", "\n")
    host.start("agent", f"exec 2>errors\n{blocks['agent']}")
    host.expect("errors", "no backends")
    backends = {port: start_backend(port) for port in (8001, 8002, 8003)}
    host.expect("upstreams.conf", "server")
    for value in ("127.0.0.1:8009; }", "127.0.0.1:99999"):
        host.start("bad", f"cluster-gossip -a 127.0.0.1 set web/address '{value}'")
        host.expect("errors", value)
    host.run("cluster-gossip -a 127.0.0.1 share web/drain/127.0.0.1:8002 ture")
    host.expect("errors", "not_a_boolean")
    expect_backends(8001, 8002, 8003)

    host.run(blocks["drain"])
    expect_backends(8002, 8003)
    end(backends[8002])
    expect_backends(8003)
    host.run("cluster-gossip -a 127.0.0.1 unshare web/drain/127.0.0.1:8001")
    expect_backends(8001, 8003)

    # Only the server crashes, and its agent must notice that.
    subshell = children(backends[8003].pid)[0]
    os.kill(int(children(int(subshell))[0]), signal.SIGKILL)
    expect_backends(8001)


@pytest.mark.slow
def test_dashboard_shows_accepted_plaintext_as_a_notice(host: Host) -> None:
    host.start("chosen", "cluster-gossip agent -o name=chosen -o seal=off")
    host.expect("chosen", "synced")
    migrating = '-o name=open -o seal=accept -o "secret=$(cluster-gossip keygen)"'
    host.start("open", f"cluster-gossip agent -a 127.0.0.1:4711 {migrating}")
    host.start("serve", "cluster-gossip -a 127.0.0.1:4711 serve")
    host.expect("serve", "?token=")
    token = (host.folder / "serve").read_text().partition("?token=")[2].split()[0]
    (host.folder / "health.py").write_text(
        "import http.client\n"
        "server = http.client.HTTPConnection('127.0.0.1', 4780)\n"
        f"server.request('GET', '/api/health', headers={{'Authorization': 'Bearer {token}'}})\n"
        "print(server.getresponse().read().decode())\n"
    )
    request = f"sleep 1; {sys.executable} health.py"
    until("the notice appears", lambda: '"open: anyone who can reach' in host.run(request))
    health = host.run(request)
    assert "Encryption not enforced" in health and "chosen: anyone" not in health
