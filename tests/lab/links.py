"""Links from the namespace of this process, for tests whose clients run in the test itself."""

from __future__ import annotations

import os
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

from .features import require
from .namespace import Namespace, isolate

# The addresses at the two ends of a link.
NEAR, FAR = "192.0.2.1", "192.0.2.2"


class Route(NamedTuple):
    """The IP address that processes bind, and the address at which others reach them."""

    bind: str
    advertise: str


LOOPBACK = Route("127.0.0.1", "127.0.0.1")


@contextmanager
def second_host() -> Iterator[Namespace]:
    """Yields a host with the address FAR, on a direct cable. Both ends are named eth0."""
    near = isolate()
    require("bridge", "tc")
    with Namespace() as far:
        near.ip(f"link add eth0 up type veth peer name eth0 netns {far.pid}")
        # The kernel removes the links of an ended namespace too late for the next test.
        far.callback(near.ip, "link delete eth0")
        near.ip(f"address add {NEAR}/24 dev eth0")
        far.ip(f"address add {FAR}/24 dev eth0", "link set eth0 up")
        yield far


@contextmanager
def delayed_link(rtt_ms: float, loss_percent: float = 0, mbit: float = 0) -> Iterator[Route]:
    """A link that all processes share. If every argument is 0, it is plain loopback.

    A packet to FAR comes back from FAR after half an RTT, addressed to NEAR. The delay is precise
    enough for benchmarks, because a C program forwards the packets.
    """
    if not (rtt_ms or loss_percent or mbit):
        yield LOOPBACK
        return
    near = isolate()
    require("tun")
    with tempfile.TemporaryDirectory(prefix="lab-") as folder:
        program, source = Path(folder, "delay"), Path(__file__).with_name("delay.c")
        compiler = [os.environ.get("CC", "cc"), "-std=c23", "-D_GNU_SOURCE", "-O2"]
        subprocess.run([*compiler, source, "-o", program], check=True)
        arguments = ["delay0", str(round(rtt_ms * 500)), str(loss_percent / 100)]
        with near.start([program, *arguments]) as reflector:
            reflector.read_line()
            near.ip(f"address add {NEAR} peer {FAR} dev delay0")
            near.ip("link set delay0 txqueuelen 10000 up")
            if mbit:
                near.limit_rate(mbit, burst_kb=8, queue_ms=100, device="delay0")
            yield Route(NEAR, FAR)
