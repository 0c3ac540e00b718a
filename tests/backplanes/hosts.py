"""A second host for the tests: a network namespace behind a veth pair."""

from __future__ import annotations

import ctypes
import os
import subprocess
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from typing import IO

CLONE_NEWNET = 0x40000000
FIRST, SECOND = "192.0.2.1", "192.0.2.2"
LIBC = ctypes.CDLL(None)


def ip(*commands: str) -> None:
    subprocess.run(["ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)


def current() -> IO[bytes]:
    return open("/proc/thread-self/ns/net", "rb")


@contextmanager
def inside(namespace: IO[bytes] | None) -> Iterator[None]:
    """Moves this thread into a namespace, or into a new one. Its sockets and children stay there."""
    with current() as home:
        assert not (LIBC.setns(namespace.fileno(), 0) if namespace else LIBC.unshare(CLONE_NEWNET))
        try:
            yield
        finally:
            assert not LIBC.setns(home.fileno(), 0)


@contextmanager
def second_host() -> Iterator[Callable[[], AbstractContextManager[None]]]:
    """Yields a context manager that runs its block on the second host."""
    with inside(None):
        second = current()
    with second:
        path = f"/proc/{os.getpid()}/fd/{second.fileno()}"
        ip(f"link add first type veth peer name second netns {path}")
        try:
            ip(f"address add {FIRST}/24 dev first", "link set first up")
            with inside(second):
                ip("link set lo up", f"address add {SECOND}/24 dev second", "link set second up")
            yield lambda: inside(second)
        finally:
            ip("link delete first")
