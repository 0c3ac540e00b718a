"""The recipes of examples/deploy in the situations of their platforms (README.md)."""

from __future__ import annotations

import json
import time
from pathlib import Path

from netns.cluster import Lab
from netns.containers import Container, Site, own, site
from netns.kubelet import Kubernetes, kubernetes
from netns.manifests import Unit, compose_service
from support.waiting import until

# support.checkout puts the binding on the path.
# isort: split
import cluster_gossip


def start_all(cluster: Kubernetes) -> list[Container]:
    pods = [cluster.create() for _ in range(cluster.workload.spec["replicas"])]
    seconds = cluster.bring_up(*pods)
    cluster.site.whole()
    cluster.lab.figure(f"{len(pods)} pods that start at once are ready after {seconds:.1f} s")
    return pods


def remembers(container: Container, other: Container) -> bool:
    """Whether the state file of one container has the address of another."""
    path = Path(container.program.environment["CLUSTER_GOSSIP_STATE_FILE"])
    file = container.volumes[str(path.parent)] / path.name
    address = f"{container.site.lab.address(other.host)}:{other.port()}"
    return file.exists() and address in file.read_text()


def has_shared_file(container: Container) -> bool:
    """Whether a container has been able to create its shared values file on its volume."""
    path = Path(container.program.environment["CLUSTER_GOSSIP_SHARED_FILE"])
    return (container.volumes[str(path.parent)] / path.name).exists()


def pods_one_by_one() -> Lab:
    with kubernetes("pods_one_by_one", "deployment.yaml", 7) as cluster:
        # The former version of the service has no node.
        former = [cluster.schedule("former") for _ in range(cluster.workload.spec["replicas"])]
        cluster.ready.update(former)
        cluster.publish()
        for host in former:
            pod = cluster.create()
            seconds = cluster.add(pod)
            cluster.lab.figure(f"{pod.name} is ready after {seconds:.1f} s")
            cluster.release(host)
        cluster.site.whole()
        cluster.site.nobody_was_dead()
        cluster.site.refuses_plain_packets(7)
        for pod in cluster.site.containers:
            assert not pod.lines("UDP is blocked")
    return cluster.lab


def rolling_update() -> Lab:
    with kubernetes("rolling_update", "deployment.yaml", 6) as cluster:
        for former in start_all(cluster):
            cluster.add(cluster.create())
            cluster.delete(former)
        cluster.site.whole()
        cluster.site.nobody_was_dead()
    return cluster.lab


def rotated_secret() -> Lab:
    with kubernetes("rotated_secret", "deployment.yaml", 7) as cluster:
        # The manual's changes for a cluster that keeps its keys file.
        cluster.overrides = {
            "CLUSTER_GOSSIP_SECRET_FILE": None,
            "CLUSTER_GOSSIP_KEYS_FILE": "/etc/shop/secret",
            "CLUSTER_GOSSIP_SEAL": "require",
        }
        start_all(cluster)
        old, new = cluster.keys[0], cluster_gossip.new_key()
        adopted = "keys_file: the keys are"
        for step, keys in {"install": [old, new], "use": [new, old], "remove": [new]}.items():
            with cluster.lab.step(step):
                pods, cluster.keys = cluster.site.running(), keys
                # A new pod has the Secret at once. Each kubelet updates the others in its own time.
                cluster.add(cluster.create())
                for pod in pods:
                    count = len(pod.lines(adopted))
                    cluster.project_secret(pod)
                    until(
                        f"{pod.name} has the keys",
                        lambda pod=pod, count=count: len(pod.lines(adopted)) > count,
                    )
                cluster.site.whole()
                cluster.delete(pods[0])
        cluster.add(cluster.create())
        cluster.site.whole()
        cluster.site.nobody_was_dead()
    return cluster.lab


def stateful_set() -> Lab:
    with kubernetes("stateful_set", "statefulset.yaml", 8) as cluster:
        names = [f"{cluster.workload.name}-{n}" for n in range(cluster.workload.spec["replicas"])]
        pods = {}
        for name in names:
            pods[name] = cluster.create(name)
            cluster.lab.figure(f"{name} is ready after {cluster.add(pods[name]):.1f} s")
        with cluster.lab.step("a rolling update"):
            for name in reversed(names):
                cluster.delete(pods[name])
                pods[name] = cluster.create(name)
                cluster.add(pods[name])
            cluster.site.whole()
        with cluster.lab.step("a pod moves while the Service has no records"):
            first, last = pods[names[0]], pods[names[-1]]
            until("the state file has another pod", lambda: remembers(first, last))
            cluster.has_dns = False
            cluster.delete(first)
            cluster.add(cluster.create(first.name))
            cluster.site.whole()
        assert sorted(last.get("/members")[1]) == names
        assert has_shared_file(last)
        cluster.site.nobody_was_dead()
        cluster.site.refuses_plain_packets(8)
    return cluster.lab


def pods_as_seeds() -> Lab:
    with kubernetes("pods_as_seeds", "statefulset.yaml", 3) as cluster:
        spec = cluster.workload.spec
        names = [f"{cluster.workload.name}-{n}" for n in range(spec["replicas"])]
        for name in names:
            pod = cluster.create(name)
            seeds = [f"{one}.{spec['serviceName']}" for one in names]
            del pod.program.environment["CLUSTER_GOSSIP_REGISTRY"]
            pod.program.environment["CLUSTER_GOSSIP_SEEDS"] = ",".join(seeds)
            cluster.lab.figure(f"{name} is ready after {cluster.add(pod):.1f} s")
        cluster.site.whole()
    return cluster.lab


# What a mesh does with TCP. Its proxy is missing here, so the counters tell who would meet it.
SIDECAR = """
table ip mesh {{
    counter passed {{}}
    counter caught {{}}
    chain inbound {{
        type nat hook prerouting priority -100;
        tcp dport {probe} accept
        tcp dport {{ {inbound} }} counter name passed accept
        meta l4proto tcp counter name caught redirect to :15006
    }}
    chain outbound {{
        type nat hook output priority -100;
        tcp dport {{ {outbound} }} counter name passed accept
        meta l4proto tcp counter name caught redirect to :15001
    }}
}}
"""


def connections(lab: Lab, counter: str) -> int:
    """The sum of a counter of SIDECAR over all hosts."""
    total = 0
    for host in lab.hosts:
        command = f"nft --json list counter ip mesh {counter}"
        listing = lab.namespace(host).run(*command.split())
        total += json.loads(listing)["nftables"][-1]["counter"]["packets"]
    return total


def excluded_port() -> Lab:
    with kubernetes("excluded_port", "mesh.yaml", 3) as cluster:
        lab, annotations = cluster.lab, cluster.workload.metadata["annotations"]
        istio = (
            "traffic.sidecar.istio.io/excludeInboundPorts",
            "traffic.sidecar.istio.io/excludeOutboundPorts",
        )
        linkerd = "config.linkerd.io/skip-inbound-ports", "config.linkerd.io/skip-outbound-ports"
        for host, names in zip(lab.hosts, (istio, istio, linkerd)):
            inbound, outbound = (annotations[name] for name in names)
            probe = cluster.workload.probe()[0]
            lab.namespace(host).nft(SIDECAR.format(probe=probe, inbound=inbound, outbound=outbound))
        crashed, *others = start_all(cluster)
        crashed.kill()
        for pod in others:
            until(f"{pod.name} notices the crash", lambda pod=pod: pod.lines("MEMBER_DEAD"))
        assert connections(lab, "passed") > 0
        assert connections(lab, "caught") == 0
    return lab


def compose_scale(docker: Site, count: int, keys: Path, volume: Path) -> None:
    """Starts or stops containers, all at once, and waits until those that run are healthy."""
    name, service, program = compose_service()
    (secret,), (mount,) = service["secrets"], service["volumes"]
    surplus = docker.running()[count:]
    docker.stop(*surplus)
    for container in surplus:
        docker.lab.unplug(container.host)
    for host in range(len(docker.running()) + 1, count + 1):
        # Docker has a name server inside each container, which lists a container as it starts.
        docker.name_server(docker.lab.namespace(host), "127.0.0.11")
        docker.publish([(one, name) for one in range(1, host + 1)])
        container = Container(docker, host, f"{host:012x}", program)
        container.write("/etc/resolv.conf", "nameserver 127.0.0.11\noptions ndots:0\n")
        container.files[f"/run/secrets/{secret}"] = keys
        container.volumes[mount.split(":")[1]] = volume
        container.start()
    docker.publish([(container.host, name) for container in docker.running()])
    form, *check = service["healthcheck"]["test"]
    assert form == "CMD"
    for container in docker.running():
        # The check starts an interpreter, which is too costly for a wait.
        until(f"{container.name} is ready", lambda one=container: one.get("/ready")[0] == 200)
        assert container.succeeds(check), f"{container.name} is not healthy"
    docker.whole()


def compose() -> Lab:
    with site("compose", 6) as docker:
        # Compose mounts the file as it is, and it belongs to a user of the host.
        keys = own(docker.file("keys", cluster_gossip.new_key()), 0o644, 1000, 1000)
        volume = own(docker.folder("state"), 0o700, 10001, 10001)
        for count in compose_service()[1]["deploy"]["replicas"], 5, 2:
            since = time.monotonic()
            compose_scale(docker, count, keys, volume)
            docker.lab.figure(
                f"{count} containers are whole after {time.monotonic() - since:.1f} s"
            )
        docker.nobody_was_dead()
        docker.refuses_plain_packets(6)
    return docker.lab


def compose_kill() -> Lab:
    with site("compose_kill", 3) as docker:
        keys = own(docker.file("keys", cluster_gossip.new_key()), 0o644)
        compose_scale(docker, 3, keys, own(docker.folder("state"), 0o700, 10001, 10001))

        def leaders() -> list[Container]:
            return [container for container in docker.running() if container.lines("job starts")]

        (leader,) = until("a container leads", leaders)
        survivor, other = (container for container in docker.running() if container is not leader)
        # No event tells that the others have become voters.
        time.sleep(3)
        docker.lab.unplug(leader.host, other.host)
        leader.kill()
        other.kill()
        since = time.monotonic()
        docker.publish([(survivor.host, compose_service()[0])])
        until("the survivor leads", lambda: survivor.lines("job starts"))
        docker.lab.figure(f"the survivor leads after {time.monotonic() - since:.1f} s")
    return docker.lab


def start_unit(hosts: Site, host: int, name: str, key: str) -> Container:
    unit = Unit(name)
    service, user = Container(hosts, host, name, unit.program), unit.program.user
    others = "".join(f"{hosts.lab.address(n)} shop{n}\n" for n in (1, 2, 3) if f"shop{n}" != name)
    # Debian gives the name of a host a loopback address.
    service.write("/etc/hosts", f"127.0.0.1 localhost\n127.0.1.1 {name}\n{others}")
    credential = own(hosts.file(f"credentials-{name}/{unit.credential}", key), 0o400, user)
    service.files[unit.credentials] = credential.parent
    service.volumes[unit.state] = own(hosts.folder(f"state-{name}"), 0o755, user, user)
    return service.start()


def systemd() -> Lab:
    with site("systemd", 9) as hosts:
        key = cluster_gossip.new_key()

        def all_are_ready(what: str) -> None:
            since = time.monotonic()
            for one in hosts.running():
                until(f"{one.name} is ready", lambda one=one: one.get("/ready")[0] == 200)
            hosts.whole()
            hosts.lab.figure(f"{what}: whole after {time.monotonic() - since:.1f} s")

        services = [start_unit(hosts, 1, "shop1", key)]
        all_are_ready("the first host alone")
        services += [start_unit(hosts, host, f"shop{host}", key) for host in range(2, 7)]
        all_are_ready("six hosts")
        kept, *moving = services[3:]
        until("the state files are written", lambda: all(remembers(one, kept) for one in moving))
        with hosts.lab.step("all stop, the seeds are gone, and one host keeps its address"):
            hosts.stop(*services)
            assert all(has_shared_file(service) for service in services)
            for service in services:
                if service is not kept:
                    hosts.lab.unplug(service.host)
            for host, service in zip((7, 8, kept.host), (*moving, kept)):
                start_unit(hosts, host, service.name, key)
            all_are_ready("without seeds")
        hosts.refuses_plain_packets(9)
    return hosts.lab


ALL = [
    pods_one_by_one,
    rolling_update,
    rotated_secret,
    stateful_set,
    pods_as_seeds,
    excluded_port,
    compose,
    compose_kill,
    systemd,
]
