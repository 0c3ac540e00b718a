"""A private network namespace in which packets have latency and loss."""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from clusters import LOOPBACK, Failure, Route, end
from systems import BUILT, HERE

sys.path.append(str(Path(__file__).resolve().parents[2] / "tests"))
from support import namespaces

DEVICE = "delay0"
# A packet to the second address comes back from it, addressed to the first.
DELAYED = Route("192.0.2.1", "192.0.2.2")
PROGRAM = BUILT / "delay"


def build() -> None:
    compiler = [os.environ.get("CC", "cc"), "-std=c11", "-D_GNU_SOURCE", "-O2"]
    subprocess.run([*compiler, HERE / "../../tests/lab/delay.c", "-o", PROGRAM], check=True)


def configure(command: str) -> None:
    if subprocess.call(command.split()) != 0:
        raise Failure(f"`{command}` has failed")


def isolate() -> None:
    """Moves this process into a new network namespace, which ends with it."""
    try:
        namespaces.isolate()
    except namespaces.UnavailableError as error:
        raise Failure(f"cannot create a network namespace: {error}; run this as root") from error
    # Otherwise TCP would start each run with the RTT and the window of the previous run.
    Path("/proc/sys/net/ipv4/tcp_no_metrics_save").write_text("1", encoding="ascii")


@contextmanager
def link(rtt_ms: float, loss_percent: float, mbit: float) -> Iterator[Route]:
    """A network that all processes share. If every argument is 0, it is plain loopback."""
    if not (rtt_ms or loss_percent or mbit):
        yield LOOPBACK
        return
    with ExitStack() as stack:
        command = [str(PROGRAM), DEVICE, str(round(rtt_ms * 500)), str(loss_percent / 100)]
        process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
        stack.callback(end, process)
        if not process.stdout or not process.stdout.readline():
            raise Failure("cannot create a TUN device")
        configure(f"ip address add {DELAYED.bind} peer {DELAYED.advertise} dev {DEVICE}")
        configure(f"ip link set {DEVICE} txqueuelen 10000 up")
        if mbit:
            configure(f"tc qdisc add dev {DEVICE} root tbf rate {mbit}mbit burst 8k latency 100ms")
        yield DELAYED


def traffic() -> tuple[int, int]:
    """The bytes, including IP headers, and the packets that all devices have sent."""
    rows = [line.split() for line in Path("/proc/net/dev").read_text("ascii").splitlines()[2:]]
    return sum(int(row[9]) for row in rows), sum(int(row[10]) for row in rows)


def ip_fragments() -> int:
    names, values = Path("/proc/net/snmp").read_text("ascii").splitlines()[:2]
    return int(values.split()[names.split().index("FragCreates")])
