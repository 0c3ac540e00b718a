"""Members on the hosts of a lab, which wait for a common start."""

from __future__ import annotations

import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "tests"))
from lab import Network, Process

# Sets the hostname, and stays a shell until it gets a line.
WAITING = 'hostname "$0" && echo && read -r _ && exec "$@"'


def address(number: int) -> str:
    return f"10.0.0.{number}"


class Host(Process):
    """Its program starts when it is sent a line. `output` has the program's lines with times."""

    def __init__(self, network: Network, name: str, number: int, command: list[str]) -> None:
        self.output: list[tuple[float, str]] = []
        self.namespace = network.namespace(network.add_host(number))
        self.namespace.ip("route add default dev eth0")
        shell = [*network.within(number), "unshare", "--uts", "sh", "-c", WAITING, name]
        super().__init__([*shell, *command], name)
        network.adopt(number, self)
        self.read_line()

    def on_line(self, line: str) -> None:
        self.output.append((time.monotonic(), line))
        super().on_line(line)

    def traffic(self) -> tuple[int, int]:
        """The bytes of all IP packets that the host has sent, and of those that it has received."""
        count = self.namespace.counter
        return count("IpExt", "OutOctets"), count("IpExt", "InOctets")


@contextmanager
def running(commands: dict[str, tuple[int, list[str]]]) -> Iterator[list[Host]]:
    """A new switch with hosts. Each name has the last number of its address, and a command."""
    with Network(has_ipv6=False) as network:
        network.switch.ip("link set lan type bridge mcast_snooping 0")
        hosts = [Host(network, name, *host) for name, host in commands.items()]
        yield hosts
        # All at once, so that none notices the end of another. Neither program leaves on SIGTERM,
        # and Serf then completes its snapshot.
        for host in hosts:
            host.terminate()
        for host in hosts:
            host.finish()
