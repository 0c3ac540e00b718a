"""A private network namespace in which packets have latency and loss."""

from __future__ import annotations

import ctypes
import os
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from clusters import LOOPBACK, Failure, Route, end
from systems import BUILT, HERE

CLONE_NEWUSER, CLONE_NEWNET = 0x10000000, 0x40000000
DEVICE = "delay0"
# A packet to the second address comes back from it, addressed to the first.
DELAYED = Route("192.0.2.1", "192.0.2.2")
PROGRAM = BUILT / "delay"


def build() -> None:
    compiler = [os.environ.get("CC", "cc"), "-std=c11", "-D_GNU_SOURCE", "-O2"]
    subprocess.run([*compiler, HERE / "delay.c", "-o", PROGRAM], check=True)


def configure(command: str) -> None:
    if subprocess.call(command.split()) != 0:
        raise Failure(f"`{command}` has failed")


def isolate() -> None:
    """Moves this process into a new network namespace, which ends with it."""
    user = os.geteuid()
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET | (CLONE_NEWUSER if user else 0)):
        reason = os.strerror(ctypes.get_errno())
        raise Failure(f"cannot create a network namespace: {reason}; run this as root")
    if user:
        Path("/proc/self/uid_map").write_text(f"0 {user} 1", encoding="ascii")
    configure("ip link set lo up")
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
