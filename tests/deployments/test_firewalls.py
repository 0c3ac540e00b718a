"""With a registry, a firewall that rejects connections gives no second leader."""

from __future__ import annotations

import multiprocessing
import threading
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

import pytest
import support.checkout  # noqa: F401
from lab import isolate, require
from support.waiting import LIMIT_SECONDS

# support.checkout puts the binding on the path.
# isort: split
from cluster_gossip import Lead, Node

pytestmark = pytest.mark.slow

# Longer than a takeover, or the first election of a new cluster.
WATCH_SECONDS = 12
REJECT = """
table inet firewall {
    chain in {
        type filter hook input priority 0;
        meta l4proto { tcp, udp } th dport { 4711, 4712 } reject
    }
}
"""


class Candidate:
    def __init__(self, address: str, registry: Path) -> None:
        with registry.open("a", encoding="ascii") as file:
            file.write(f"{address}\n")
        self.node = Node(bind=address, registry=f"file+{registry}", bootstrap_timeout="1s")
        self.has_led = threading.Event()
        self.node.wait_synced(LIMIT_SECONDS)
        arguments = ("job", self.work)
        threading.Thread(target=self.node.run_as_leader, args=arguments, daemon=True).start()

    def work(self, lead: Lead) -> None:
        self.has_led.set()
        lead.wait_end()


def partition_and_crash(host: str, registry: Path) -> None:
    namespace = isolate()
    leader = Candidate(f"{host}:4711", registry)
    assert leader.has_led.wait(LIMIT_SECONDS)
    follower = Candidate(f"{host}:4712", registry)
    assert not follower.has_led.wait(WATCH_SECONDS / 4)

    namespace.nft(REJECT)
    newcomer = Candidate(f"{host}:4713", registry)
    assert not newcomer.has_led.wait(WATCH_SECONDS), "the newcomer has started a second election"
    assert not follower.has_led.is_set(), "the follower has replaced a running leader"

    # A port that is really closed still shows that its member is gone.
    leader.node.kill()
    newcomer.node.kill()
    namespace.nft("delete table inet firewall")
    assert follower.has_led.wait(LIMIT_SECONDS)
    follower.node.kill()


@pytest.mark.parametrize("host", ["127.0.0.1", "[::1]"])
def test_rejected_connection_is_not_taken_for_a_closed_port(host: str, tmp_path: Path) -> None:
    require("nft")
    with ProcessPoolExecutor(1, multiprocessing.get_context("fork")) as process:
        process.submit(partition_and_crash, host, tmp_path / "registry").result()
