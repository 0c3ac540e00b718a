"""Hosts in network namespaces, on a switch that can be cut in two."""

from __future__ import annotations

import contextlib

from support.namespaces import Namespace

PORT = 4711


def address(host: int) -> str:
    return f"10.0.0.{host}:{PORT}"


class Network:
    """The hosts 1 to `count`. Their namespaces end with `stack`."""

    def __init__(self, stack: contextlib.ExitStack, count: int) -> None:
        self._switch = stack.enter_context(Namespace())
        self._switch.ip(*(f"link add side{side} up type bridge" for side in (0, 1)))
        self._hosts = {}
        for host in range(1, count + 1):
            self._hosts[host] = stack.enter_context(Namespace(self._switch))
            self._hosts[host].connect(self._switch, f"port{host}", "side0", f"10.0.0.{host}")

    def within(self, host: int) -> list[str]:
        """The beginning of a command line that runs on a host."""
        return self._hosts[host].prefix

    def cut(self, hosts: list[int]) -> None:
        """Lets these hosts reach only each other. An empty list heals the network."""
        self._switch.ip(*(f"link set port{n} master side{int(n in hosts)}" for n in self._hosts))
