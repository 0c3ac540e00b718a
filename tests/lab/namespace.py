"""A network namespace, which stands in for a host or a switch.

A namespace has no name, and nothing in it is visible from the machine's network. The namespace and
its processes end when it is closed or when the test is killed. Users other than root get a user
namespace, and need no privileges.
"""

from __future__ import annotations

import contextlib
import ctypes
import functools
import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from support.waiting import LIMIT_SECONDS

from .errors import LabError, UnavailableError
from .process import Process

CLONE_NEWUSER = 0x10000000
CLONE_NEWNET = 0x40000000
# Holds a namespace open until the test closes the pipe or dies, and then kills what still runs in
# the namespace. The first check fails if /proc shows the PIDs of another PID namespace.
KEEPER = """
[ /proc/$$/ns/net -ef /proc/self/ns/net ] && ip link set lo up && echo ready || exit
cat
for process in /proc/[0-9]*; do
    if [ $process != /proc/$$ ] && [ $process/ns/net -ef /proc/$$/ns/net ]; then
        kill -KILL ${process#/proc/}
    fi
done 2>/dev/null
"""


class Namespace(contextlib.ExitStack):
    """A new namespace with a loopback interface.

    To connect two namespaces, pass the first as the `sibling` of the second. Without root, a link
    can join only namespaces that belong to the same user namespace.
    """

    def __init__(self, sibling: Namespace | None = None) -> None:
        super().__init__()
        if not Path("/proc/self/ns/net").exists():
            raise UnavailableError("network namespaces need Linux")
        is_root = os.geteuid() == 0
        unshare = [*(sibling.prefix if sibling else []), "unshare", "--net"]
        if not is_root and not sibling:
            unshare.append("--map-root-user")
        self._keeper = subprocess.Popen(
            # With `env`, a missing `unshare` is reported like any other failure.
            ["env", *unshare, "sh", "-c", KEEPER],
            env=_environment(),
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            # The keeper must survive a signal to the test's process group to clean up.
            start_new_session=True,
        )
        assert self._keeper.stdout
        if self._keeper.stdout.readline() != "ready\n":
            reason = self._keeper.communicate()[1].strip()
            raise UnavailableError(f"cannot create a network namespace: {reason}")
        # The host's own disk, so that saved values do not cross a partition.
        self.state_home = Path(tempfile.mkdtemp(prefix="lab-state-"))
        self.callback(shutil.rmtree, self.state_home, ignore_errors=True)
        self.callback(self._keeper.communicate)
        # `ip` accepts this PID as the name of the namespace.
        self.pid = self._keeper.pid
        user = [] if is_root else ["--user", "--preserve-credentials"]
        enter = ["nsenter", f"--target={self.pid}", "--net", *user]
        # The start of a command line that runs in the namespace. Each command gets private mounts,
        # so it can replace /etc/resolv.conf, for example, without affecting another process.
        self.prefix: list[str] = [*enter, "unshare", "--mount"]
        self.prefix += ["env", f"XDG_STATE_HOME={self.state_home}"]

    # ---- programs

    def start(self, command: Sequence[str | Path], name: str = "", **options: Any) -> Process:
        """Starts a process that ends with the namespace. It takes the options of `Process`."""
        options.setdefault("env", _environment())
        name = name or Path(command[0]).name
        return self.enter_context(Process([*self.prefix, *command], name, **options))

    def run(self, *command: str, text: str | None = None) -> str:
        """Runs a command that must succeed, with `text` as its input. Returns its output."""
        done = subprocess.run(
            [*self.prefix, *command],
            input=text,
            env=_environment(),
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=3 * LIMIT_SECONDS,
            check=False,
        )
        if done.returncode:
            raise LabError(f"`{' '.join(command)}` has failed: {done.stdout}{text or ''}")
        return done.stdout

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

    # ---- configuration

    def ip(self, *lines: str) -> None:
        self.run("ip", "-batch", "-", text="\n".join(lines))

    def nft(self, rules: str) -> None:
        """Applies nftables rules in one transaction."""
        self.run("nft", "-f", "-", text=f"{rules}\n")

    def sysctl(self, name: str, value: int) -> None:
        self.run("tee", f"/proc/sys/{name.replace('.', '/')}", text=str(value))

    def limit_rate(self, mbit: float, burst_kb: int, queue_ms: int, device: str = "eth0") -> None:
        """Slows down outgoing traffic. Packets that would wait over `queue_ms` are dropped."""
        bucket = f"tbf rate {mbit}mbit burst {burst_kb}kb latency {queue_ms}ms"
        self.run("tc", "qdisc", "add", "dev", device, "root", *bucket.split())

    def remove_rate_limit(self, device: str = "eth0") -> None:
        self.run("tc", "qdisc", "delete", "dev", device, "root")

    # ---- counters

    def sent(self) -> tuple[int, int]:
        """The bytes, including headers, and the packets that all interfaces have sent."""
        lines = Path(f"/proc/{self.pid}/net/dev").read_text("ascii").splitlines()[2:]
        rows = [line.split() for line in lines]
        return sum(int(row[9]) for row in rows), sum(int(row[10]) for row in rows)

    def counter(self, group: str, name: str) -> int:
        """A protocol counter of the kernel, such as ("Ip", "FragCreates")."""
        text = "".join(Path(f"/proc/{self.pid}/net/{it}").read_text() for it in ("snmp", "netstat"))
        names, values = (line.split() for line in text.splitlines() if line.startswith(f"{group}:"))
        return int(values[names.index(name)])


def isolate() -> Namespace:
    """Moves this process into a new namespace for the rest of its life, and returns the namespace.

    Call it before the process starts a thread. Later calls return the same namespace.
    """
    return _isolate(os.getpid())


@functools.cache
def _isolate(_pid: int) -> Namespace:
    """The PID is the key of the cache, so that a forked child gets its own namespace."""
    # Checks the system first, because a process cannot leave a user namespace again.
    Namespace().close()
    user, group = os.geteuid(), os.getegid()
    if user:
        if len(os.listdir("/proc/self/task")) > 1:
            raise UnavailableError("without root, this suite must run in a process of its own")
        _call_libc("unshare", CLONE_NEWUSER)
        Path("/proc/self/setgroups").write_text("deny", encoding="ascii")
        Path("/proc/self/uid_map").write_text(f"0 {user} 1", encoding="ascii")
        Path("/proc/self/gid_map").write_text(f"0 {group} 1", encoding="ascii")
    namespace = Namespace()
    # This copy of the pipe stays open during Python's shutdown, when the keeper must not kill yet.
    assert namespace._keeper.stdin
    os.dup(namespace._keeper.stdin.fileno())
    namespace.enter()
    return namespace


def _environment() -> dict[str, str]:
    """Debian installs the network tools outside the PATH of ordinary users."""
    return {**os.environ, "PATH": f"{os.environ['PATH']}:/usr/sbin:/sbin"}


def _call_libc(function: str, *arguments: int) -> None:
    if getattr(ctypes.CDLL(None, use_errno=True), function)(*arguments):
        raise UnavailableError(f"{function} failed: {os.strerror(ctypes.get_errno())}")
