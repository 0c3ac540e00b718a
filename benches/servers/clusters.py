"""Starts the processes of one system, passes commands to them, and ends them."""

from __future__ import annotations

import json
import secrets
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from systems import PROGRAMS, ROOT, System, environment

sys.path.append(str(ROOT / "tests"))
from lab import LOOPBACK, LabError, Namespace, Process, Route, isolate

# Seconds without an answer or progress, after which a run fails. Enough for a busy machine.
PATIENCE_S = 60.0
TLS_CERTIFICATE, TLS_KEY = "certificate.pem", "key.pem"


class Failure(LabError):
    """A run has no valid figures."""


class Member(Process):
    def call(self, *words: object, seconds: float = 0) -> list[int]:
        """Runs a command that is expected to take that many seconds."""
        answer = self.request(" ".join(map(str, words)), seconds + PATIENCE_S)
        return [int(word) for word in answer.split()]


@dataclass
class Cluster:
    system: System
    writer: Member
    readers: list[Member]
    # Those of the members and of the server.
    pids: list[int]


@contextmanager
def exit_on_failure() -> Iterator[None]:
    """Ends a benchmark with a message if a run fails. SIGTERM ends the members and servers too."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    try:
        yield
    except LabError as failure:
        sys.exit(f"FAILED: {failure}")


def private_network() -> Namespace:
    """Moves this process into a network namespace, whose counters see only the benchmark."""
    namespace = isolate()
    # Otherwise TCP would start each run with the RTT and the window of the previous run.
    namespace.sysctl("net.ipv4.tcp_no_metrics_save", 1)
    return namespace


def server_program(name: str) -> str:
    found = shutil.which(f"{name}-server", path=ROOT / "build" / name / "bin")
    if not found:
        raise Failure(f"{name}-server is missing: run tools/setup.sh bench")
    return found


def create_certificate(scratch: Path, address: str) -> Path:
    """Creates a self-signed certificate, which makes the server in `scratch` require TLS."""
    options = "-x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=bench"
    files = ["-keyout", str(scratch / TLS_KEY), "-out", str(scratch / TLS_CERTIFICATE)]
    # The package of Redis includes this program.
    program = Path(server_program("redis")).with_name("openssl")
    command = [str(program), "req", *options.split(), "-addext", f"subjectAltName=IP:{address}"]
    done = subprocess.run([*command, *files], capture_output=True, text=True, check=False)
    if done.returncode:
        raise Failure(f"openssl cannot create a certificate: {done.stderr}")
    return scratch / TLS_CERTIFICATE


def server_command(name: str, host: str, port: int, scratch: Path) -> list[str]:
    """Neither server writes values to a disk, or drops a reader that is behind in a burst."""
    certificate, key = str(scratch / TLS_CERTIFICATE), str(scratch / TLS_KEY)
    has_tls = Path(certificate).exists()
    if name == "redis":
        options = ["--bind", host, "--save", "", "--dir", str(scratch), "--protected-mode", "no"]
        options += ["--port", "0" if has_tls else str(port)]
        if has_tls:
            options += ["--tls-port", str(port), "--tls-auth-clients", "no"]
            options += ["--tls-cert-file", certificate, "--tls-key-file", key]
        return [server_program(name), *options, "--client-output-buffer-limit", "pubsub 0 0 0"]
    settings = {
        "listen": f"{host}:{port}",
        "jetstream": {"store_dir": str(scratch)},
        "max_payload": 32 << 20,
        "max_pending": 1 << 30,
        "write_deadline": "60s",
        **({"tls": {"cert_file": certificate, "key_file": key}} if has_tls else {}),
    }
    (scratch / "nats.conf").write_text(json.dumps(settings, indent=1), encoding="utf-8")
    return [server_program(name), "--config", str(scratch / "nats.conf")]


def start_server(name: str, route: Route, scratch: Path, stack: ExitStack) -> tuple[int, str]:
    """Returns the process id and the address of a server that takes connections."""
    log = scratch / "server.log"
    ready = "Ready to accept connections" if name == "redis" else "Server is ready"
    # Redis cannot choose its port, and another program may take ours before the server binds it.
    for _ in range(3):
        with socket.create_server((route.bind, 0)) as probe:
            port = probe.getsockname()[1]
        log.write_text("")
        command = server_command(name, route.bind, port, scratch)
        server = stack.enter_context(Process(command, stdout=log, stderr=log))
        deadline = time.monotonic() + PATIENCE_S
        while server.poll() is None and time.monotonic() < deadline:
            if ready in log.read_text("utf-8"):
                return server.pid, f"{route.advertise}:{port}"
            time.sleep(0.02)
    raise Failure(f"{name}-server does not start:\n{log.read_text('utf-8')}")


def check_library(member: Member, library: Path) -> None:
    """A comparison of two builds would be void if the loader preferred another file."""
    if str(library) not in Path(f"/proc/{member.pid}/maps").read_text("utf-8"):
        raise Failure(f"{member.name} has not loaded {library}")


@contextmanager
def running(
    system: System, count: int, size: int, route: Route = LOOPBACK, encrypted: bool = False
) -> Iterator[Cluster]:
    """A writer and `count - 1` readers that listen to it, for values of `size` bytes."""
    with ExitStack() as stack:
        scratch = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="bench-")))
        variables = environment(system, scratch)
        variables.update(BENCH_BIND=route.bind, BENCH_ADVERTISE=route.advertise)
        pids, contact = [], ""
        if encrypted and system.library:
            variables["BENCH_SECRET"] = secrets.token_hex(32)
        elif encrypted:
            variables["BENCH_CERTIFICATE"] = str(create_certificate(scratch, route.advertise))
        if system.way in ("redis", "nats"):
            pid, contact = start_server(system.way, route, scratch, stack)
            pids.append(pid)

        def start(name: str, address: str) -> Member:
            command = [*PROGRAMS[system.language], system.way, name, str(size), address]
            member = stack.enter_context(Member(command, name, env=variables))
            pids.append(member.pid)
            return member

        writer = start("m0", contact)
        addresses = [writer.read_line()]
        readers = [start(f"m{number}", addresses[0]) for number in range(1, count)]
        addresses += [reader.read_line() for reader in readers]
        if system.library:
            check_library(writer, system.library)
        for member in (writer, *readers):
            member.call("join", *addresses)
        for reader in readers:
            reader.call("listen")
        yield Cluster(system, writer, readers, pids)
