"""Processes on one switch, each in a network namespace that ends with it."""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "tests"))
from support.namespaces import Namespace

# Stays a shell until its network is ready. Without IPv6, the kernel sends nothing of its own.
WAITING = """
hostname "$0" || exit
test ! -d /proc/sys/net/ipv6 || echo 1 >/proc/sys/net/ipv6/conf/default/disable_ipv6
echo && read -r _ && exec "$@"
"""


def address(number: int) -> str:
    return f"10.0.0.{number}"


class Host:
    """A host, whose program starts with `start`."""

    def __init__(self, switch: Namespace, name: str, number: int, command: list[str]) -> None:
        self.namespace = Namespace(switch)
        self.process = subprocess.Popen(
            [*self.namespace.prefix, "unshare", "--uts", "sh", "-c", WAITING, name, *command],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            bufsize=0,
        )
        assert self.process.stdin and self.process.stdout
        self.input, self.output = self.process.stdin, self.process.stdout
        if not self.output.readline():
            raise SystemExit(f"the host {name} could not be made")
        self.namespace.connect(switch, f"port{number}", "lan", address(number))
        self.namespace.ip("route add default dev eth0")

    def start(self) -> None:
        self.input.write(b"\n")

    def traffic(self) -> tuple[int, int]:
        """The bytes of all IP packets that the host has sent, and of those that it has received."""
        lines = Path(f"/proc/{self.process.pid}/net/netstat").read_text().splitlines()
        counters = dict(zip(*(line.split() for line in lines if line.startswith("IpExt:"))))
        return int(counters["OutOctets"]), int(counters["InOctets"])

    def end(self) -> None:
        # Neither program leaves on SIGTERM, and Serf then completes its snapshot.
        self.process.terminate()
        self.process.communicate()
        self.namespace.close()


@contextmanager
def hosts(commands: dict[str, tuple[int, list[str]]]) -> Iterator[list[Host]]:
    """A new switch with hosts. Each name has the last number of its address, and a command."""
    with ExitStack() as stack:
        switch = stack.enter_context(Namespace())
        switch.ip("link add lan up type bridge mcast_snooping 0")
        made = []
        for name, (number, command) in commands.items():
            made.append(Host(switch, name, number, command))
            stack.callback(made[-1].end)
        try:
            yield made
        finally:
            # All at once, so that none notices the end of another.
            for host in made:
                host.process.terminate()
