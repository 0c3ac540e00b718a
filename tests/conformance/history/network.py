"""Hosts in network namespaces, on a switch that can be cut in two.

The namespaces have no names. Each belongs to a process that ends with the test, so nothing stays
behind. Users other than root get a user namespace, and need no privileges.
"""

from __future__ import annotations

import contextlib
import os
import subprocess
from collections.abc import Iterable, Iterator

PORT = 4711
ENVIRONMENT = {**os.environ, "PATH": os.environ["PATH"] + ":/usr/sbin:/sbin"}
IS_ROOT = os.geteuid() == 0


class UnavailableError(Exception):
    """This system does not let the test make its network."""


def address(host: int) -> str:
    return f"10.0.0.{host}:{PORT}"


def _enter(keeper: int) -> list[str]:
    user = [] if IS_ROOT else ["--user", "--preserve-credentials"]
    return ["nsenter", f"--target={keeper}", "--net", *user]


def _ip(keeper: int, lines: Iterable[str]) -> None:
    command = [*_enter(keeper), "ip", "-batch", "-"]
    done = subprocess.run(
        command,
        input="\n".join(lines),
        env=ENVIRONMENT,
        capture_output=True,
        text=True,
        check=False,
    )
    if done.returncode:
        raise UnavailableError(done.stderr)


@contextlib.contextmanager
def _namespace(unshare: list[str]) -> Iterator[int]:
    """Returns the id of a process that keeps a new namespace until its input ends."""
    pipe = subprocess.PIPE
    command = [*unshare, "--net", "sh", "-c", "echo made; exec cat"]
    try:
        keeper = subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=pipe, text=True)
    except FileNotFoundError as error:
        raise UnavailableError(error) from error
    with keeper:
        if keeper.stdout.readline() != "made\n":
            raise UnavailableError(keeper.stderr.read())
        yield keeper.pid


class Network:
    """The hosts 1 to `count`. Their namespaces end with `stack`."""

    def __init__(self, stack: contextlib.ExitStack, count: int) -> None:
        user = [] if IS_ROOT else ["--user", "--map-root-user"]
        self._switch = stack.enter_context(_namespace(["unshare", *user]))
        self._keepers = {
            host: stack.enter_context(_namespace([*_enter(self._switch), "unshare"]))
            for host in range(1, count + 1)
        }
        _ip(self._switch, [f"link add side{side} up type bridge" for side in (0, 1)])
        for host, keeper in self._keepers.items():
            _ip(self._switch, [f"link add port{host} up type veth peer name eth0 netns {keeper}"])
            _ip(
                keeper,
                [f"addr add 10.0.0.{host}/24 dev eth0", "link set eth0 up", "link set lo up"],
            )
        self.cut([])

    def within(self, host: int) -> list[str]:
        """The beginning of a command line that runs on a host."""
        return _enter(self._keepers[host])

    def cut(self, hosts: list[int]) -> None:
        """Lets these hosts reach only each other. An empty list heals the network."""
        ports = (f"link set port{host} master side{int(host in hosts)}" for host in self._keepers)
        _ip(self._switch, ports)
