"""The Kubernetes recipes on a real control plane: the job survives lost hosts, and runs once.

The logs are in build/netns/kubernetes-PID.
"""

from __future__ import annotations

import json
import os
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest
from netns.containers import site
from netns.control_plane import TTL_SECONDS, ControlPlane
from netns.worker_nodes import SYNC_SECONDS, Pod, WorkerNodes
from support.waiting import LIMIT_SECONDS, until

# support.checkout puts the binding on the path.
# isort: split
import cluster_gossip

pytestmark = pytest.mark.slow

LEASE_SECONDS = 3
LOOKUP_SECONDS = 1
CACHE_SECONDS = 30
# What the manual promises, from the moment at which DNS drops the lost pods.
RECOVERY_SECONDS = 2 * LEASE_SECONDS + LOOKUP_SECONDS + TTL_SECONDS
NODES = 9
# Each pod of each test gets an address of its own.
ADDRESSES = 150
# For each replica count, the pods that lose their hosts, one loss after the other. Pod 0 leads, and
# the followers are interchangeable.
LOSSES = {
    1: [[0]],
    2: [[0], [1], [0, 1]],
    3: [[0], [1], [0, 1], [1, 2], [0, 1, 2]],
    8: [range(4), range(1, 6), range(7), range(1, 8)],
}


@pytest.fixture(scope="module")
def cluster() -> Iterator[WorkerNodes]:
    # Shards of this suite run at the same time, and each needs its own directory.
    with site(f"kubernetes-{os.getpid()}", ADDRESSES) as made:
        nodes = WorkerNodes(ControlPlane(made))
        path = made.file("shop-secret", cluster_gossip.new_key())
        nodes.plane.kubectl(
            "create", "secret", "generic", "shop-gossip", f"--from-file=secret={path}"
        )
        for _ in range(NODES):
            nodes.add_node()
            nodes.add_volume()
        yield nodes


@pytest.fixture
def nodes(cluster: WorkerNodes) -> Iterator[WorkerNodes]:
    yield cluster
    cluster.clear()


def settle(nodes: WorkerNodes, replicas: int) -> list[Pod]:
    """Waits for a healthy service, and returns its pods with the leader first."""

    def is_healthy() -> bool:
        pods = nodes.running()
        is_ready = len(pods) == replicas and all(pod.is_ready for pod in pods)
        return is_ready and nodes.plane.resolve("shop-gossip") == {pod.address for pod in pods}

    nodes.until(f"{replicas} pods are ready and listed", is_healthy)
    nodes.until("a pod leads", nodes.leader)
    # The new pods become voters, and see each other in DNS.
    nodes.watch(LEASE_SECONDS)
    leader = nodes.until("a pod leads", nodes.leader)
    return sorted(nodes.running(), key=lambda pod: pod is not leader)


def deploy(nodes: WorkerNodes, replicas: int) -> list[Pod]:
    nodes.apply("deployment.yaml")
    nodes.plane.kubectl("scale", "deployment/shop", f"--replicas={replicas}")
    return settle(nodes, replicas)


def await_drop(nodes: WorkerNodes, pods: list[Pod]) -> float:
    """Returns when DNS dropped the pods. A thread notes that while their replacements start."""
    addresses = {pod.address for pod in pods}

    def is_dropped() -> bool:
        time.sleep(SYNC_SECONDS)
        return not addresses & nodes.plane.resolve("shop-gossip")

    def drop_time() -> float:
        until("DNS drops the pods", is_dropped, 2 * LIMIT_SECONDS)
        return time.monotonic()

    with ThreadPoolExecutor(1) as pool:
        dropped = pool.submit(drop_time)
        nodes.until("DNS drops the pods", dropped.done)
        return dropped.result()


def recover(nodes: WorkerNodes, lost: list[Pod], *, is_forced: bool = True) -> None:
    """Loses hosts. Force-deleting their pods saves the minute that the garbage collector takes."""
    what = f"{len(lost)} of {len(nodes.running())} lost, leader: {nodes.leader() in lost}"
    nodes.lose_hosts(lost)
    # A surviving leader may still hold a lease from before the loss.
    nodes.watch(LEASE_SECONDS)
    if is_forced:
        for pod in lost:
            nodes.force_delete(pod.container.name)
    dropped = await_drop(nodes, lost)
    nodes.until("a pod leads", nodes.leader)
    seconds = time.monotonic() - dropped
    print(f"{what}: a pod leads {seconds:.1f} s after DNS has dropped them")
    assert seconds <= RECOVERY_SECONDS


@pytest.mark.parametrize("replicas", LOSSES)
def test_any_lost_hosts_give_a_leader(nodes: WorkerNodes, replicas: int) -> None:
    pods = deploy(nodes, replicas)
    for positions in LOSSES[replicas]:
        assert len({pod.node for pod in pods}) == replicas, "the pods are not spread"
        recover(nodes, [pods[position] for position in positions])
        pods = settle(nodes, replicas)


@pytest.mark.parametrize("manifest", ["mesh.yaml", "statefulset.yaml"])
def test_deleted_nodes_need_no_operator(nodes: WorkerNodes, manifest: str) -> None:
    nodes.apply(manifest)
    recover(nodes, settle(nodes, 3)[:2], is_forced=False)
    settle(nodes, 3)


def test_partition_gives_no_second_leader_even_if_the_majority_is_replaced(
    nodes: WorkerNodes,
) -> None:
    isolated, *others = deploy(nodes, 3)
    nodes.isolate(isolated)
    nodes.until("the majority leads", lambda: nodes.leader() in others)
    nodes.watch(2 * RECOVERY_SECONDS)
    for pod in others:
        nodes.plane.kubectl("delete", "pod", pod.container.name, "--wait=false")
        await_drop(nodes, [pod])
        settle(nodes, 3)
    nodes.watch(2 * RECOVERY_SECONDS)
    assert len(isolated.container.lines("the job starts")) == 1
    # After a restart, the isolated pod no longer knows that the election exists.
    isolated.container.kill()
    isolated.container.start()
    nodes.until("it refuses to lead", lambda: isolated.container.lines("must reach all listed"))
    assert nodes.leader() not in (None, isolated)


def test_force_deleted_leader_that_still_runs_gives_way(nodes: WorkerNodes) -> None:
    leader, _ = deploy(nodes, 2)
    nodes.isolate(leader)
    nodes.watch(2 * RECOVERY_SECONDS)
    assert nodes.leader() is leader
    nodes.force_delete(leader.container.name)
    nodes.until("another pod leads", lambda: nodes.leader() not in (None, leader))
    assert leader.container.lines("the registry (no longer lists|omits) it")


def test_agent_is_no_replica(nodes: WorkerNodes) -> None:
    nodes.apply("agent.yaml")
    (agent,) = nodes.until("the agent runs", nodes.running)
    nodes.apply("deployment.yaml")
    assert agent.address in settle(nodes, 4)[0].container.members()
    # An autoscaler counts the pods that this selector matches.
    scale = nodes.plane.kubectl("get", "deployment/shop", "--subresource=scale", "-o=json")
    selector = json.loads(scale)["status"]["selector"]
    assert len(nodes.plane.kubectl("get", "pods", "-l", selector, "-o=name").split()) == 3


@pytest.fixture
def cached(cluster: WorkerNodes) -> Iterator[WorkerNodes]:
    """Two CoreDNS replicas that cache for 30 s."""
    cluster.plane.serve_dns(CACHE_SECONDS, replicas=2)
    yield cluster
    cluster.plane.serve_dns(TTL_SECONDS, replicas=1)
    cluster.clear()


def replace_all(nodes: WorkerNodes) -> None:
    old = nodes.running()
    nodes.plane.kubectl("rollout", "restart", "deployment/shop")
    for pod in old:
        nodes.until("an old pod has stopped", lambda pod=pod: pod.container.is_stopped)


def stale_replica(nodes: WorkerNodes) -> None:
    nodes.plane.freeze_replica()
    replace_all(nodes)


def recreate(nodes: WorkerNodes) -> None:
    strategy = {"spec": {"strategy": {"type": "Recreate", "rollingUpdate": None}}}
    nodes.plane.kubectl("patch", "deployment/shop", "--type=merge", f"-p={json.dumps(strategy)}")
    replace_all(nodes)


def scale_down(nodes: WorkerNodes) -> None:
    leader = nodes.leader()
    assert leader
    cost = "controller.kubernetes.io/pod-deletion-cost=-1"
    nodes.plane.kubectl("annotate", "pod", leader.container.name, cost)
    nodes.plane.kubectl("scale", "deployment/shop", "--replicas=1")
    nodes.until("one pod remains", lambda: len(nodes.running()) == 1)


# The longest vacancy with seeds alone. After a Recreate, the pods must wait for a cache to list
# them, for the other seeds to be retried, and for the lease of a first election.
INCIDENTS = {
    stale_replica: LEASE_SECONDS,
    scale_down: LEASE_SECONDS,
    recreate: CACHE_SECONDS + 10 + LEASE_SECONDS,
}


@pytest.mark.parametrize("setting", ["REGISTRY", "SEEDS"])
@pytest.mark.parametrize("incident", INCIDENTS)
def test_cached_dns_costs_at_most_a_lease(cached: WorkerNodes, incident, setting) -> None:
    """The runs with seeds alone are the control."""
    variable = f"CLUSTER_GOSSIP_{setting}"
    cached.runtime.overrides = {"CLUSTER_GOSSIP_REGISTRY": None, variable: "shop-gossip"}
    deploy(cached, 3)
    cached.watch(CACHE_SECONDS)
    cached.vacancy = 0
    incident(cached)
    cached.until("a pod leads", cached.leader)
    cached.watch(2 * CACHE_SECONDS)
    print(f"{incident.__name__} with {setting}: no leader for {cached.vacancy:.1f} s")
    assert cached.vacancy <= INCIDENTS[incident] + LEASE_SECONDS


def test_leader_that_loses_dns_too_stops_before_its_successor_starts(cached: WorkerNodes) -> None:
    leader, _ = deploy(cached, 2)
    cached.watch(CACHE_SECONDS)
    cached.lab.unplug(leader.container.host)
    cached.force_delete(leader.container.name)
    cached.until("another pod leads", lambda: cached.leader() not in (None, leader))
