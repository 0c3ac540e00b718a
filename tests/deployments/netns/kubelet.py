"""The parts of Kubernetes that a pod notices: DNS, volumes, the NetworkPolicy and probes."""

from __future__ import annotations

import contextlib
import itertools
import shutil
import time
from collections.abc import Iterator
from pathlib import Path

from netns.containers import GATEWAY, Container, Site, own, site
from netns.manifests import Workload
from support.waiting import until

# support.checkout puts the binding on the path.
# isort: split
import cluster_gossip

DOMAIN = "default.svc.cluster.local"
RESOLVER = f"""nameserver {GATEWAY}
search {DOMAIN} svc.cluster.local cluster.local
options ndots:5
"""
POLICY = """
table ip pod {{
    chain in {{
        type filter hook input priority 0; policy drop;
        ct state established,related accept
        iif lo accept
        {rules}
    }}
}}
"""


class Kubernetes:
    """Runs the pods of one workload. Each new pod gets the next host, and so a new address."""

    def __init__(self, site: Site, workload: Workload) -> None:
        self.site, self.lab, self.workload = site, site.lab, workload
        self.free_hosts = iter(self.lab.hosts)
        self.keys = [cluster_gossip.new_key()]
        self.versions = itertools.count()
        # The name of the pod on each host, and the hosts of ready pods.
        self.pods: dict[int, str] = {}
        self.ready: set[int] = set()
        self.has_dns = True
        # Changes to the manifest's variables. None removes a variable.
        self.overrides: dict[str, str | None] = {}

    def publish(self) -> None:
        """Brings the records of the Service up to date."""
        service = self.workload.service
        name = f"{service['metadata']['name']}.{DOMAIN}"
        is_early = service["spec"].get("publishNotReadyAddresses")
        hosts = [host for host in self.pods if self.has_dns and (is_early or host in self.ready)]
        records = [(host, name) for host in hosts]
        if self.workload.spec.get("serviceName") == service["metadata"]["name"]:
            records += [(host, f"{self.pods[host]}.{name}") for host in hosts]
        self.site.publish(records)

    def schedule(self, name: str) -> int:
        """Makes the network of a pod."""
        host = next(self.free_hosts)
        self.pods[host] = name
        everybody = f"{self.lab.address(self.lab.hosts[0])}-{self.lab.address(self.lab.hosts[-1])}"
        rules = "\n".join(self.workload.ingress(everybody))
        self.lab.namespace(host).nft(POLICY.format(rules=rules))
        return host

    def create(self, name: str | None = None) -> Container:
        """Makes a pod, whose container is still to be started."""
        name = name or f"{self.workload.name}-{next(self.versions):05x}"
        host = self.schedule(name)
        pod = Container(self.site, host, name, self.workload.program(name))
        variables = {**pod.program.environment, **self.overrides}
        pod.program.environment.clear()
        pod.program.environment.update({key: it for key, it in variables.items() if it is not None})
        pod.write("/etc/resolv.conf", RESOLVER)
        pod.write("/etc/hosts", f"127.0.0.1 localhost\n{self.lab.address(host)} {name}\n")
        (secret,) = self.workload.pod["volumes"]
        pod.files[self.workload.mount_path(secret["name"])] = self.project_secret(pod)
        for claim in self.workload.spec.get("volumeClaimTemplates", []):
            volume = claim["metadata"]["name"]
            folder = self.site.folder(f"{volume}-{name}")
            own(folder, 0o2770, group=self.workload.volume_group())
            pod.volumes[self.workload.mount_path(volume)] = folder
        return pod

    def project_secret(self, pod: Container) -> Path:
        """Writes the Secret as the kubelet does: into a new folder, and then switches a link."""
        (volume,) = self.workload.pod["volumes"]
        folder, version = self.site.folder(f"secret-{pod.host}"), f"..{next(self.versions)}"
        file = self.site.file(f"{folder.name}/{version}/secret", "\n".join(self.keys) + "\n")
        own(file, volume["secret"]["defaultMode"], group=self.workload.volume_group())
        data = folder / "..data"
        former = data.resolve() if data.exists() else None
        (folder / "..data_tmp").symlink_to(version)
        (folder / "..data_tmp").replace(data)
        if former:
            shutil.rmtree(former)
        else:
            (folder / "secret").symlink_to("..data/secret")
        return folder

    def status(self, pod: Container) -> int:
        port, path = self.workload.probe()
        return pod.get(path, port)[0]

    def bring_up(self, *pods: Container) -> float:
        """Starts pods and waits until they are ready. Returns the seconds that their nodes took."""
        for pod in pods:
            pod.start()
        # The records lag, so the first look-up of a pod does not have the pod.
        until("the pods listen", lambda: all(map(self.status, pods)))
        since = time.monotonic()
        self.publish()
        for pod in pods:
            until(f"{pod.name} is ready", lambda pod=pod: self.status(pod) == 200)
            self.ready.add(pod.host)
            self.publish()
        return time.monotonic() - since

    def add(self, pod: Container) -> float:
        """Brings up a pod, which must not be ready until it knows the pods that run."""
        others = {self.lab.address(other.host) for other in self.site.running()}
        seconds = self.bring_up(pod)
        assert others <= set(pod.members()), f"{pod.name} is ready, and has only {pod.members()}"
        return seconds

    def release(self, host: int) -> None:
        """Removes the network of a pod."""
        self.lab.unplug(host)
        del self.pods[host]
        self.publish()

    def delete(self, pod: Container) -> None:
        self.site.stop(pod)
        self.release(pod.host)


@contextlib.contextmanager
def kubernetes(name: str, manifest: str, hosts: int) -> Iterator[Kubernetes]:
    with site(name, hosts) as made:
        made.name_server(made.lab.switch, GATEWAY)
        yield Kubernetes(made, Workload(manifest))
