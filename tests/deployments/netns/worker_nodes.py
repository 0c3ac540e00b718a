"""Stands in for the kubelets of a real control plane: runs the pods that it schedules."""

from __future__ import annotations

import base64
import itertools
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, TypeVar

from netns.containers import GATEWAY, Container
from netns.control_plane import ControlPlane
from netns.kubelet import Kubernetes
from netns.manifests import DEPLOY, Workload
from support.checkout import RELEASE
from support.waiting import LIMIT_SECONDS, until

T = TypeVar("T")
PODS = "namespaces/default/pods"
SYNC_SECONDS = 0.2


@dataclass
class Pod:
    container: Container
    node: str
    address: str
    is_ready: bool = False
    is_lost: bool = False

    def runs_job(self) -> bool:
        lines = self.container.lines("the job (?:starts|stops)")
        return self.container.process.poll() is None and bool(lines) and "starts" in lines[-1]


class WorkerNodes:
    """Acts only during `until`, which also checks that at most one pod runs the job."""

    def __init__(self, plane: ControlPlane) -> None:
        self.plane = plane
        self.lab = plane.site.lab
        self.runtime = Kubernetes(plane.site, Workload("deployment.yaml"))
        self.workloads: dict[str, Workload] = {}
        self.pods: dict[str, Pod] = {}
        self.numbers = itertools.count()
        self.led_at = time.monotonic()
        # The longest time without a leader, in seconds. Tests reset it.
        self.vacancy = 0.0

    def add_node(self) -> None:
        name = f"node-{next(self.numbers)}"
        metadata = {"name": name, "labels": {"kubernetes.io/hostname": name}}
        status = {"capacity": {"cpu": "4", "memory": "8Gi", "pods": "20"}}
        self.plane.call("POST", "nodes", {"metadata": metadata, "status": status})

    def add_volume(self) -> None:
        name = f"volume-{next(self.numbers)}"
        spec = {
            "capacity": {"storage": "1Gi"},
            "accessModes": ["ReadWriteOnce"],
            "hostPath": {"path": f"/{name}"},
        }
        self.plane.call("POST", "persistentvolumes", {"metadata": {"name": name}, "spec": spec})

    def apply(self, manifest: str) -> None:
        workload = Workload(manifest)
        self.workloads[workload.container["name"]] = workload
        folder = DEPLOY / "kubernetes"
        self.plane.kubectl("apply", f"-f={folder / 'network.yaml'}", f"-f={folder / manifest}")

    def running(self) -> list[Pod]:
        return [pod for pod in self.pods.values() if not pod.container.is_stopped]

    def leader(self) -> Pod | None:
        leaders = [pod for pod in self.pods.values() if pod.runs_job()]
        # The job may have moved while the logs were read.
        leaders = [pod for pod in leaders if pod.runs_job()]
        assert len(leaders) <= 1, f"two leaders: {[pod.container.name for pod in leaders]}"
        return leaders[0] if leaders else None

    def until(self, what: str, probe: Callable[[], T]) -> T:
        def step() -> T:
            time.sleep(SYNC_SECONDS)
            for pod in self.plane.call("GET", PODS)["items"]:
                self.sync(pod)
            if self.leader():
                self.led_at = time.monotonic()
            self.vacancy = max(self.vacancy, time.monotonic() - self.led_at)
            return probe()

        return until(what, step, 3 * LIMIT_SECONDS)

    def watch(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        self.until("the time has passed", lambda: time.monotonic() > end)

    def sync(self, wanted: dict[str, Any]) -> None:
        metadata = wanted["metadata"]
        pod = self.pods.get(metadata["uid"])
        if "nodeName" not in wanted["spec"] or (pod and pod.is_lost):
            return
        if "deletionTimestamp" in metadata:
            if pod and not pod.container.is_stopped:
                pod.container.terminate()
                pod.container.wait()
                self.lab.unplug(pod.container.host)
            self.force_delete(metadata["name"])
        elif not pod:
            self.pods[metadata["uid"]] = self.start(wanted)
        elif not pod.is_ready:
            probe = wanted["spec"]["containers"][0].get("readinessProbe")
            if not probe or pod.container.get(probe["httpGet"]["path"])[0] == 200:
                pod.is_ready = True
                self.report(pod)

    def read_secret(self) -> None:
        secret = self.plane.call("GET", "namespaces/default/secrets/shop-gossip")
        self.runtime.keys = base64.b64decode(secret["data"]["secret"]).decode().split()

    def start(self, wanted: dict[str, Any]) -> Pod:
        self.read_secret()
        self.runtime.workload = self.workloads[wanted["spec"]["containers"][0]["name"]]
        container = self.runtime.create(wanted["metadata"]["name"])
        container.files["/cli/cluster-gossip"] = RELEASE / "cluster-gossip"
        container.program.environment["PATH"] = "/cli:/usr/local/bin:/usr/bin:/bin"
        pod = Pod(container.start(), wanted["spec"]["nodeName"], self.lab.address(container.host))
        self.report(pod)
        return pod

    def report(self, pod: Pod) -> None:
        status = {
            "phase": "Running",
            "podIP": pod.address,
            "podIPs": [{"ip": pod.address}],
            "conditions": [{"type": "Ready", "status": str(pod.is_ready)}],
        }
        self.plane.call("PATCH", f"{PODS}/{pod.container.name}/status", {"status": status})

    def force_delete(self, name: str) -> None:
        self.plane.call("DELETE", f"{PODS}/{name}?gracePeriodSeconds=0")

    def lose_hosts(self, pods: list[Pod]) -> None:
        """Ends pods without a sign, and replaces their nodes as a cloud does after a spot loss."""
        self.lab.unplug(*(pod.container.host for pod in pods))
        for pod in pods:
            pod.is_lost = True
            pod.container.kill()
        for node in {pod.node for pod in pods}:
            self.plane.call("DELETE", f"nodes/{node}")
            self.add_node()

    def isolate(self, pod: Pod) -> None:
        """Cuts a pod off from all other pods. It still reaches DNS."""
        self.lab.block_from(pod.container.host, f"ip daddr != {GATEWAY}")
        self.lab.block_to(pod.container.host, f"ip saddr != {GATEWAY}")

    def clear(self) -> None:
        """Removes all workloads and pods."""
        self.plane.kubectl("delete", "deployments,statefulsets,replicasets", "--all")
        for pod in self.pods.values():
            pod.container.kill()
        self.pods.clear()
        self.runtime.overrides = {}
        self.plane.call("DELETE", f"{PODS}?gracePeriodSeconds=0")
        self.until("DNS lists no pod", lambda: not self.plane.resolve("shop-gossip"))
