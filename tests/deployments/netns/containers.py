"""Runs the program of a recipe on the hosts of a lab, as a container runtime would.

bubblewrap gives it a read-only root, its volumes, a host name and the process id 1. The binding and
the library of this checkout stand in for the wheel.
"""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import re
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from lab import NameServer, Namespace, require
from netns.cluster import BUILD, Lab
from netns.manifests import DEPLOY, Program
from support.checkout import BINDING
from support.waiting import LIMIT_SECONDS, until

# The address of the switch. Probes come from there.
GATEWAY = "10.0.0.254"
PATH = "/usr/local/bin:/usr/bin:/bin"


def own(path: Path, mode: int, user: int = 0, group: int = 0) -> Path:
    os.chown(path, user, group)
    path.chmod(mode)
    return path


class Site:
    """A lab with name servers and containers."""

    def __init__(self, lab: Lab, prober: ThreadPoolExecutor) -> None:
        self.lab, self.prober = lab, prober
        self.root = BUILD / lab.name
        shutil.rmtree(self.root, ignore_errors=True)
        self.name_servers: list[NameServer] = []
        self.containers: list[Container] = []

    def folder(self, name: str) -> Path:
        (self.root / name).mkdir(parents=True, exist_ok=True)
        return own(self.root / name, 0o755)

    def file(self, name: str, text: str) -> Path:
        self.folder(str(Path(name).parent))
        (self.root / name).write_text(text, encoding="utf-8")
        return own(self.root / name, 0o644)

    def name_server(self, namespace: Namespace, address: str) -> None:
        """Starts a server that has the records of `publish`, and denies all other names."""
        stem = self.folder("dns") / str(len(self.name_servers))
        self.name_servers.append(NameServer(namespace, address, stem, "local=/#/"))

    def publish(self, records: list[tuple[int, str]]) -> None:
        """Replaces all records. Each is a host and a name of it."""
        self.lab.say(f"the records are {records}")
        for server in self.name_servers:
            server.publish((self.lab.address(host), name) for host, name in records)

    def get(self, host: int, port: int, path: str) -> tuple[int, Any]:
        """The status and the JSON of an answer. The status is 0 if nothing listens."""

        def request() -> tuple[int, Any]:
            connection = http.client.HTTPConnection(self.lab.address(host), port, LIMIT_SECONDS)
            with contextlib.closing(connection):
                try:
                    connection.request("GET", path)
                except ConnectionRefusedError:
                    return 0, None
                answer = connection.getresponse()
                return answer.status, json.load(answer)

        return self.prober.submit(request).result()

    def running(self) -> list[Container]:
        return [container for container in self.containers if not container.is_stopped]

    def whole(self) -> None:
        """Waits until each running container lists exactly the running ones."""
        addresses = sorted(self.lab.address(container.host) for container in self.running())
        for container in self.running():
            until(
                f"{container.name} lists {addresses}",
                lambda container=container: container.members() == addresses,
            )

    def stop(self, *containers: Container) -> None:
        """Sends SIGTERM to all of these at once. The others must see each of them leave."""
        lines = [f"MEMBER_LEFT {container.member_id()}$" for container in containers]
        others = [one for one in self.running() if one not in containers]
        # An id may have left before.
        counts = {(one, line): len(one.lines(line)) for one in others for line in lines}
        for container in containers:
            container.terminate()
        for container in containers:
            container.wait()
        until(
            "the others have seen them leave",
            lambda: all(len(one.lines(line)) > count for (one, line), count in counts.items()),
        )

    def nobody_was_dead(self) -> None:
        for container in self.containers:
            assert not container.lines("MEMBER_DEAD"), f"{container.log} has a death"

    def refuses_plain_packets(self, host: int) -> None:
        """A node without keys on this host does not get in."""
        first = self.running()[0]
        seed = f"{self.lab.address(first.host)}:{first.port()}"
        cluster = first.program.environment["CLUSTER_GOSSIP_CLUSTER"]
        stranger = self.lab.open(host, cluster=cluster, seeds=seed)
        until("a warning names the packets", lambda: first.lines("WARNING.*plaintext packets"))
        assert self.lab.address(host) not in first.members()
        stranger.kill()


@contextlib.contextmanager
def site(name: str, hosts: int) -> Iterator[Site]:
    require("root", "bwrap", "nft")
    with contextlib.ExitStack() as stack:
        lab = stack.enter_context(Lab(name, hosts))
        lab.switch.ip(f"addr add {GATEWAY}/24 dev lan")
        prober = ThreadPoolExecutor(1, initializer=lab.switch.enter)
        made = Site(lab, stack.enter_context(prober))
        try:
            yield made
        finally:
            for container in made.containers:
                container.kill()


class Container:
    """A running program. `files` and `volumes` map its paths to read-only and to writable ones."""

    def __init__(self, site: Site, host: int, name: str, program: Program) -> None:
        self.site, self.host, self.name, self.program = site, host, name, program
        self.log = site.file(f"{len(site.containers)}-{name}.log", "")
        self.files: dict[str, Path] = {
            program.script: DEPLOY / "shop.py",
            f"{Path(program.script).parent}/cluster_gossip": Path(BINDING, "cluster_gossip"),
            "/library.so": Path(os.environ["CLUSTER_GOSSIP_LIBRARY"]),
        }
        self.volumes: dict[str, Path] = {}
        self.http_port = int(program.environment.get("HTTP_PORT", 8080))
        self.is_stopped = False

    def write(self, path: str, text: str) -> None:
        self.files[path] = self.site.file(f"host-{self.host}{path}", text)

    def start(self) -> Container:
        self.site.lab.say(f"{self.name} is started on host {self.host}")
        command = ["bwrap", "--unshare-pid", "--as-pid-1", "--unshare-uts", "--hostname", self.name]
        command += ["--proc", "/proc", "--dev", "/dev"]
        system = {path: Path(path) for path in ("/usr", "/bin", "/lib", "/lib64")}
        # The recipe's base image has its Python there.
        system["/usr/local"] = Path(sys.base_prefix)
        for option, mounts in (
            ("--ro-bind-try", system),
            ("--ro-bind", self.files),
            ("--bind", self.volumes),
        ):
            for path, source in mounts.items():
                # Other users could not enter the folders that bubblewrap makes by itself.
                for parent in reversed(Path(path).parents):
                    command += ["--dir", str(parent)]
                command += [option, str(source), path]
        info, info_end = os.pipe()
        command += ["--remount-ro", "/", "--chdir", "/", "--info-fd", str(info_end), "--clearenv"]
        variables = {"PATH": PATH, "CLUSTER_GOSSIP_LIBRARY": "/library.so"}
        for name, value in {**variables, **self.program.environment}.items():
            command += ["--setenv", name, value]
        self.log.write_text("")
        self.process = self.site.lab.namespace(self.host).start(
            [*command, *self.as_user(), *self.program.command],
            self.name,
            stdin=subprocess.DEVNULL,
            stdout=self.log,
            stderr=self.log,
            pass_fds=[info_end],
        )
        os.close(info_end)
        with open(info, encoding="utf-8") as file:
            self.pid = json.loads(file.read() or "{}").get("child-pid")
        assert self.pid, self.log.read_text()
        self.site.containers.append(self)
        return self

    def as_user(self) -> list[str]:
        user, group = self.program.user, self.program.group
        groups = ",".join(map(str, [group, *filter(None, self.program.more_groups)]))
        return ["setpriv", f"--reuid={user}", f"--regid={group}", f"--groups={groups}"]

    def succeeds(self, command: list[str]) -> bool:
        """Runs a command inside."""
        self.process.check_running()
        inside = [shutil.which("nsenter"), f"--target={self.pid}", "--net", "--mount", "--pid"]
        command = [*inside, *self.as_user(), *command]
        done = subprocess.run(command, env={"PATH": PATH}, capture_output=True, check=False)
        return done.returncode == 0

    def get(self, path: str, port: int | None = None) -> tuple[int, Any]:
        self.process.check_running()
        return self.site.get(self.host, port or self.http_port, path)

    def port(self) -> int:
        return int(self.program.environment["CLUSTER_GOSSIP_BIND"].rpartition(":")[2])

    def members(self) -> list[str]:
        """The IP addresses of the present members."""
        members = self.get("/members")[1] or {}
        return sorted(address.rpartition(":")[0] for address in members.values())

    def member_id(self) -> str:
        address = f"{self.site.lab.address(self.host)}:{self.port()}"
        return next(one for one, at in self.get("/members")[1].items() if at == address)

    def lines(self, pattern: str) -> list[str]:
        return re.findall(f"^.*{pattern}.*$", self.log.read_text(), re.MULTILINE)

    def terminate(self) -> None:
        self.site.lab.say(f"{self.name} gets SIGTERM")
        self.process.check_running()
        self.is_stopped = True
        os.kill(self.pid, signal.SIGTERM)

    def wait(self) -> None:
        # The limit ends a wait for a program that ignores the signal.
        assert self.process.wait(LIMIT_SECONDS) == 0, self.log.read_text()

    def kill(self) -> None:
        self.is_stopped = True
        if self.process.poll() is None:
            with contextlib.suppress(ProcessLookupError):
                os.kill(self.pid, signal.SIGKILL)
        self.process.wait()
