"""Network namespaces, which stand in for hosts and switches in tests and benchmarks.

    with Namespace() as switch, Namespace(switch) as host:
        switch.ip("link add lan up type bridge")
        host.connect(switch, "port1", "lan", "10.0.0.1")
        subprocess.run([*host.prefix, "./server", "10.0.0.1:4711"])

A namespace has no name, and nothing in it is visible from the machine's network. The namespace and
its processes end when it is closed or when the test is killed. Users other than root get a user
namespace, and need no privileges.
"""

from __future__ import annotations

import contextlib
import ctypes
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

CLONE_NEWUSER = 0x10000000
CLONE_NEWNET = 0x40000000
INITIAL_NAMESPACE = os.readlink("/proc/self/ns/net")
# Holds a namespace open until the test closes the pipe or dies, and then kills what still runs in
# the namespace. The first check fails if /proc shows the PIDs of another PID namespace.
KEEPER = """
[ /proc/$$/ns/net -ef /proc/self/ns/net ] && ip link set lo up && echo ready || exit
cat
for process in /proc/[0-9]*; do
    if [ $process != /proc/$$ ] && [ $process/ns/net -ef /proc/$$/ns/net ]; then
        kill -KILL ${process#/proc/}
    fi
done
"""


class UnavailableError(Exception):
    """This system does not let the test create or configure its network."""


def ip(*lines: str) -> None:
    """Runs `ip` commands in the namespace of this process. Call `isolate` first."""
    is_isolated = os.readlink("/proc/thread-self/ns/net") != INITIAL_NAMESPACE
    assert is_isolated, "refusing to change the machine's network: call isolate() first"
    _run("ip", "-batch", "-", text="\n".join(lines))


def isolate() -> None:
    """Moves this process into a new namespace that has only a loopback interface.

    Call it before the process starts a thread.
    """
    user = os.geteuid()
    group = os.getegid()
    _call_libc("unshare", CLONE_NEWNET | (CLONE_NEWUSER if user else 0))
    if user:
        Path("/proc/self/setgroups").write_text("deny", encoding="ascii")
        Path("/proc/self/uid_map").write_text(f"0 {user} 1", encoding="ascii")
        Path("/proc/self/gid_map").write_text(f"0 {group} 1", encoding="ascii")
    ip("link set lo up")


class Namespace:
    """A new namespace with a loopback interface.

    To connect two namespaces, pass the first as the `sibling` of the second. Without root, a link
    can join only namespaces that belong to the same user namespace.
    """

    def __init__(self, sibling: Namespace | None = None) -> None:
        is_root = os.geteuid() == 0
        unshare = [*(sibling.prefix if sibling else []), "unshare", "--net"]
        if not is_root and not sibling:
            unshare.append("--map-root-user")
        try:
            self._keeper = subprocess.Popen(
                [*unshare, "sh", "-c", KEEPER],
                env=_environment(),
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
                text=True,
                # The keeper must survive a signal to the test's process group to clean up.
                start_new_session=True,
            )
        except FileNotFoundError as error:
            raise UnavailableError(error) from error
        assert self._keeper.stdout
        if self._keeper.stdout.readline() != "ready\n":
            raise UnavailableError(self._keeper.communicate()[1])
        # `ip` accepts this PID as the name of the namespace.
        self.pid = self._keeper.pid
        user = [] if is_root else ["--user", "--preserve-credentials"]
        # The start of a command line that runs in the namespace. Each command gets private mounts,
        # so it can replace /etc/resolv.conf, for example, without affecting another process.
        self.prefix = ["nsenter", f"--target={self.pid}", "--net", *user, "unshare", "--mount"]

    def __enter__(self) -> Namespace:  # noqa: PYI034 (`Self` needs Python 3.11)
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Kills the processes in the namespace, and removes it."""
        self._keeper.communicate()

    def run(self, *command: str, text: str | None = None) -> str:
        """Runs a command that must succeed in the namespace. Returns its output."""
        return _run(*self.prefix, *command, text=text)

    def ip(self, *lines: str) -> None:
        self.run("ip", "-batch", "-", text="\n".join(lines))

    def connect(self, switch: Namespace, port: str, bridge: str, address: str) -> None:
        """Creates eth0 with an address in a /24, linked to a new port of the switch's bridge."""
        switch.ip(f"link add {port} master {bridge} up type veth peer name eth0 netns {self.pid}")
        self.ip(f"addr add {address}/24 dev eth0", "link set eth0 up")

    def enter(self) -> None:
        """Moves the calling thread into the namespace. Needs root, or an earlier `isolate`."""
        with open(f"/proc/{self.pid}/ns/net", "rb") as namespace:
            _call_libc("setns", namespace.fileno(), CLONE_NEWNET)

    @contextlib.contextmanager
    def entered(self) -> Iterator[None]:
        """Runs a block in the namespace. Sockets and processes that it creates stay there."""
        with open("/proc/thread-self/ns/net", "rb") as home:
            self.enter()
            try:
                yield
            finally:
                _call_libc("setns", home.fileno(), CLONE_NEWNET)


def _run(*command: str, text: str | None = None) -> str:
    """Runs a command that must succeed, with `text` as its input. Returns its output."""
    done = subprocess.run(
        command,
        input=text,
        env=_environment(),
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    )
    if done.returncode:
        raise UnavailableError(f"{' '.join(command)}\n{text or ''}\n{done.stdout}")
    return done.stdout


def _environment() -> dict[str, str]:
    """Debian installs the network tools outside the PATH of ordinary users."""
    return {**os.environ, "PATH": f"{os.environ['PATH']}:/usr/sbin:/sbin"}


def _call_libc(function: str, *arguments: int) -> None:
    if getattr(ctypes.CDLL(None, use_errno=True), function)(*arguments):
        raise UnavailableError(f"{function} failed: {os.strerror(ctypes.get_errno())}")
