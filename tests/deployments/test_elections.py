"""One leader among real processes, with no settings but seeds and a secret."""

from __future__ import annotations

import os
import subprocess
import time
from collections.abc import Iterator

import pytest
from lab import Network, require
from support.cli import CLI
from support.sharer import Sharer
from support.waiting import until

pytestmark = pytest.mark.slow

SECRET = "3k9Zq0v7Hh2Lr5Tn8Wc1Yb4Md6Pf0Sg3Ju7Xe9Ai2"
# Longer than a first election, or a takeover from a voter that seems to have exited.
WATCH_SECONDS = 10
# Records each term in `terms`, and the current one in `held`.
CAMPAIGN = (
    "globals().update(terms=[], held=[]), __import__('threading').Thread(daemon=True,"
    " target=node.run_as_leader, args=('job', lambda lead: (terms.append(lead.term),"
    " held.append(1), lead.wait_end(), held.clear()))).start()"
)
REJECT = """
table inet firewall {
    chain in {
        type filter hook input priority 0;
        iifname eth0 meta l4proto { tcp, udp } th dport 4711-4774 reject
    }
}
"""


class Cluster:
    """One candidate on each host. The first three hosts are the seeds."""

    def __init__(self, network: Network) -> None:
        self.network = network
        self.seeds = ",".join(map(network.address, network.hosts[:3]))
        self.members: dict[int, Sharer] = {}

    def start(self, *hosts: int, prefix: tuple[str, ...] = ()) -> None:
        for host in hosts:
            within = [*self.network.within(host), *prefix]
            self.members[host] = Sharer(within, seeds=self.seeds, secret=SECRET)
            self.network.adopt(host, self.members[host])
        for host in hosts:
            self.members[host].joined().ask(CAMPAIGN)

    def kill(self, *hosts: int) -> None:
        for host in hosts:
            self.members.pop(host).kill()

    def leaders(self) -> list[int]:
        return [host for host, member in self.members.items() if member.ask("held")]

    def elect(self) -> int:
        """Waits for a leader, and until every host has saved all hosts as voters."""
        until("a leader", lambda: len(self.leaders()) == 1)
        addresses = [self.network.address(host).encode() for host in self.members]

        def has_saved(host: int) -> bool:
            files = self.network.namespace(host).state_home.glob("*/*/elections")
            return any(all(it in file.read_bytes() for it in addresses) for file in files)

        until("the voters are saved", lambda: all(map(has_saved, self.members)))
        return self.leaders()[0]

    def require_only_leader_among(self, *hosts: int) -> None:
        until("the majority leads", lambda: set(self.leaders()) & set(hosts))
        deadline = time.monotonic() + WATCH_SECONDS
        while time.monotonic() < deadline:
            assert set(self.leaders()) <= set(hosts)
            time.sleep(0.1)

    def command(self, host: int, *arguments: str) -> subprocess.CompletedProcess[str]:
        line = [*self.network.within(host), CLI, "-c", "shop", "-a", "127.0.0.1", *arguments]
        environment = {**os.environ, "CLUSTER_GOSSIP_SECRET": SECRET}
        return subprocess.run(line, env=environment, capture_output=True, text=True, check=False)


@pytest.fixture
def cluster(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    with Network(getattr(request, "param", 3)) as network:
        yield Cluster(network)


@pytest.mark.parametrize(("cluster", "side"), [(3, [1]), (5, [1, 2])], indirect=["cluster"])
def test_seeds_that_restart_while_cut_off_do_not_lead(cluster, side):
    cluster.start(*cluster.network.hosts)
    cluster.elect()
    cluster.network.partition(side)
    cluster.kill(*side)
    cluster.start(*side)
    cluster.require_only_leader_among(*cluster.network.others(side))


def test_host_that_is_cut_off_just_after_the_start_does_not_lead(cluster):
    cluster.start(1, 2, 3)
    cluster.network.partition([1])
    cluster.require_only_leader_among(2, 3)
    assert cluster.members[1].ask("terms") == []


def test_rejecting_firewalls_on_all_hosts_give_no_leader(cluster):
    require("nft")
    cluster.start(1, 2, 3)
    cluster.elect()
    terms = [member.ask("terms") for member in cluster.members.values()]
    for host in cluster.network.hosts:
        cluster.network.namespace(host).nft(REJECT)
    until("the lease ends", lambda: not cluster.leaders())
    time.sleep(WATCH_SECONDS)
    assert [member.ask("terms") for member in cluster.members.values()] == terms


def test_election_resumes_after_another_application_has_taken_the_ports(cluster):
    network = cluster.network
    cluster.start(1, 2, 3)
    cluster.elect()
    for host in (2, 3):
        network.power_off(host)
        del cluster.members[host]
    until("the lease ends", lambda: not cluster.leaders())
    until("they are dead", lambda: cluster.members[1].ask("len(node.members())") == 1)
    for host in (2, 3):
        other = Sharer(network.within(host), bind=":4711", secret=SECRET[::-1])
        network.adopt(host, other)
        other.joined()
        network.reconnect(host)
    cluster.start(2, 3)
    until("a leader", cluster.leaders)


def test_terms_increase_after_a_full_restart_with_the_clock_set_back(cluster, tmp_path):
    source = """
        #include <sys/syscall.h>
        #include <time.h>
        #include <unistd.h>
        int clock_gettime(clockid_t clock, struct timespec *time) {
            int result = syscall(SYS_clock_gettime, clock, time);
            time->tv_sec += clock == CLOCK_REALTIME ? 3600 : 0;
            return result;
        }
    """
    ahead = tmp_path / "ahead.so"
    compiler = ["cc", "-shared", "-fPIC", "-xc", "-", "-o", ahead]
    subprocess.run(compiler, input=source, text=True, check=True)
    cluster.start(1, 2, 3, prefix=("env", f"LD_PRELOAD={ahead}"))
    first = cluster.members[cluster.elect()].ask("terms[-1]")
    assert first > (time.time() + 3000) * 1000
    cluster.kill(1, 2, 3)
    cluster.start(1, 2, 3)
    assert cluster.members[cluster.elect()].ask("terms[0]") > first


def test_retire_refuses_a_host_that_it_reaches_and_then_lets_the_survivor_lead(cluster):
    require("nft")
    network = cluster.network
    cluster.start(1, 2, 3)
    cluster.elect()
    # The members lose each other, but the command has another port.
    for host in network.hosts:
        network.block_to(host, "iifname eth0 meta l4proto { tcp, udp } th sport 4711 th dport 4711")
    until("they are dead", lambda: cluster.members[1].ask("len(node.members())") == 1)
    lost = [network.address(host) for host in (2, 3)]
    refusal = cluster.command(1, "retire", *lost)
    assert refusal.returncode != 0 and "is still running" in refusal.stderr

    for host in (2, 3):
        network.power_off(host)
        del cluster.members[host]
    assert cluster.command(1, "retire", *lost).returncode == 0
    until("the survivor leads", cluster.leaders)
