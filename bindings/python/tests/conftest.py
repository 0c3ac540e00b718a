"""Shared fixtures and helpers: the library, nodes, waiting for conditions, separate processes."""

from __future__ import annotations

import itertools
import os
import site
import subprocess
import sys
import textwrap
import time
import uuid
from pathlib import Path
from typing import Any, Callable, Iterator, List, Optional, TypeVar

import pytest

ROOT = Path(__file__).resolve().parents[3]
PACKAGE = ROOT / "bindings" / "python" / "src"
# Timeout in seconds for tests that hang; no passing test comes near it.
PATIENCE = 60.0

os.environ.setdefault(
    "CLUSTER_GOSSIP_LIBRARY", str(ROOT / "target" / "release" / "libcluster_gossip.so.1")
)

from cluster_gossip import Node  # noqa: E402

T = TypeVar("T")
_clusters = itertools.count(1)


def pytest_configure(config: pytest.Config) -> None:
    """Slow tests run only if their file is named, or with TEST_ALL=1 or `-m`."""
    names_file = any(".py" in argument for argument in config.args)
    if not (os.environ.get("TEST_ALL") or names_file or config.option.markexpr):
        config.option.markexpr = "not slow"
    # As in the checkout's conftest.py, which pytest does not load from this directory: the system's
    # own pytest borrows the packages that `make setup` has installed.
    packages = ROOT / "build/venv/lib/python{}.{}/site-packages".format(*sys.version_info)
    if os.name == "posix" and sys.prefix == sys.base_prefix and packages.is_dir():
        site.addsitedir(str(packages))
        sys.executable = str(ROOT / "build/venv/bin/python")


@pytest.fixture(scope="session", autouse=True)
def _state_home(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Keeps the state directories of nodes out of the user's home."""
    home = tmp_path_factory.mktemp("state")
    os.environ.pop("STATE_DIRECTORY", None)
    os.environ["XDG_STATE_HOME"] = str(home)
    return home


@pytest.fixture(autouse=True)
def _state_of_test(_state_home: Path) -> Iterator[None]:
    """Keeps the values that one test saves from the next test."""
    os.environ["XDG_STATE_HOME"] = str(_state_home / uuid.uuid4().hex)
    yield
    os.environ["XDG_STATE_HOME"] = str(_state_home)


def until(what: str, probe: Callable[[], T]) -> T:
    """Calls the probe until it returns a true value, and returns that value."""
    deadline = time.monotonic() + PATIENCE
    while True:
        result = probe()
        if result:
            return result
        if time.monotonic() > deadline:
            raise AssertionError(f"after {PATIENCE:.0f} s still not: {what} (last: {result!r})")
        time.sleep(0.01)


def cluster_name() -> str:
    """Returns a cluster name that no other test or test run on this machine uses."""
    return f"test-{os.getpid()}-{next(_clusters)}"


Open = Callable[..., Node]


@pytest.fixture
def open_node() -> Iterator[Open]:
    """Opens nodes of one cluster on loopback, and closes them after the test."""
    name = cluster_name()
    nodes: List[Node] = []

    def open_one(*seeds: Node, **settings: Any) -> Node:
        arguments = {
            "cluster": name,
            "bind": "127.0.0.1:0",
            "seeds": [seed.address for seed in seeds] or None,
            **settings,
        }
        node = Node(**arguments)
        nodes.append(node)
        return node

    yield open_one
    for node in nodes:
        node.close()


@pytest.fixture
def node(open_node: Open) -> Node:
    """A node without other members."""
    return open_node()


@pytest.fixture
def pair(open_node: Open) -> List[Node]:
    """Two nodes that see each other."""
    first = open_node()
    second = open_node(first)
    for each in (first, second):
        each.wait_for_members(2, timeout=PATIENCE)
    return [first, second]


PREAMBLE = """
import os, signal, sys, threading, time
from cluster_gossip import *
# Who runs the tests may ignore it, which is inherited.
signal.signal(signal.SIGINT, signal.default_int_handler)
"""


def program(code: str, *arguments: str, **options: Any) -> "subprocess.Popen[str]":
    """Starts a Python program with this interpreter, package and native library."""
    environment = {
        **os.environ,
        "PYTHONPATH": str(PACKAGE),
        "PYTHONDONTWRITEBYTECODE": "1",
        "PYTHONUNBUFFERED": "1",
    }
    return subprocess.Popen(
        # Python 3.12 and later warn if a process with threads forks, which these tests do.
        [
            sys.executable,
            "-W",
            "ignore::DeprecationWarning",
            "-c",
            PREAMBLE + textwrap.dedent(code),
            *arguments,
        ],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        universal_newlines=True,
        env=environment,
        **options,
    )


def run(code: str, *arguments: str) -> str:
    """Runs a program and returns its output. Fails if it has a bad status or writes to stderr."""
    process = program(code, *arguments)
    status, out, err = ending(process)
    assert (status, err) == (0, ""), f"status {status}\n{out}\n{err}"
    return out


def ending(process: "subprocess.Popen[str]", text: Optional[str] = None) -> "tuple[int, str, str]":
    """Waits for a program and returns its status, stdout and stderr. Kills it if it hangs."""
    try:
        out, err = process.communicate(text, timeout=PATIENCE)
    except subprocess.TimeoutExpired:
        process.kill()
        out, err = process.communicate()
        raise AssertionError(f"the program did not end\n{out}\n{err}") from None
    return process.returncode, out, err
