"""A backplane node that starts beside a suspended process in its port range."""

from __future__ import annotations

import contextlib
import os
import signal
import sys
from collections.abc import Iterator

import cluster_gossip as cg
import pytest
from conftest import program

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="needs SIGSTOP")

NEIGHBOR = """
node = Node(cluster=sys.argv[1], bind=sys.argv[2])
print(flush=True)
sys.stdin.read()
"""


def free_range() -> str:
    """Two adjacent ports that are free for UDP and TCP."""
    for _ in range(100):
        with cg.Node(bind="127.0.0.1:0") as first, contextlib.suppress(cg.GossipError):
            port = int(first.address.rpartition(":")[2])
            cg.Node(bind=f"127.0.0.1:{port + 1}").close()
            return f"127.0.0.1:{port}-{port + 1}"
    raise AssertionError("found no two adjacent free ports")


@contextlib.contextmanager
def publisher_beside(cluster: str) -> Iterator[cg.Node]:
    bind = free_range()
    with program(NEIGHBOR, cluster, bind) as neighbor:
        try:
            assert neighbor.stdout is not None
            assert neighbor.stdout.readline()
            neighbor.send_signal(signal.SIGSTOP)
            os.waitpid(neighbor.pid, os.WUNTRACED)
            with cg.Node(cluster="shop", backplane=True, bind=bind) as publisher:
                yield publisher
        finally:
            neighbor.kill()


def test_suspended_node_of_another_cluster_is_skipped() -> None:
    with publisher_beside("blog") as publisher:
        publisher.wait_synced(25)  # the wait for a paused worker is 30 s


@pytest.mark.slow
def test_suspended_worker_of_the_same_cluster_is_awaited() -> None:
    with publisher_beside("shop") as publisher, pytest.raises(TimeoutError, match="paused worker"):
        publisher.wait_synced(8)
