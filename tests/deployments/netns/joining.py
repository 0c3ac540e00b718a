"""Scenarios about joining (README.md): first members, virtual IPs, old names and restarts."""

from __future__ import annotations

import base64
import time

from netns.cluster import PORT, Lab, Peer
from netns.scenarios import at_most
from support.waiting import until

SEALED = {"seal": "require", "keys": base64.b64encode(bytes(range(32))).decode()}
GATEWAY = "10.0.0.253"
VIRTUAL_IP = "10.96.0.5"


def warnings(peer: Peer) -> list[str]:
    return [event["text"] for event in peer.told("warning")]


def route_through_switch(lab: Lab) -> None:
    """Makes the switch the router to the virtual IP."""
    lab.switch.ip(f"addr add {GATEWAY}/24 dev lan")
    lab.switch.run(
        "sysctl",
        "-qew",
        "net.ipv4.ip_forward=1",
        "net.bridge.bridge-nf-call-iptables=0",
        "net.ipv4.conf.all.send_redirects=0",
        "net.ipv4.conf.lan.send_redirects=0",
    )
    for host in lab.hosts:
        lab.namespace(host).ip(f"route add {VIRTUAL_IP} via {GATEWAY}")


def balance(lab: Lab, backends: dict[int, int], masquerade: bool) -> None:
    """Passes new flows of each host to its backend. The kernel keeps the flows that exist."""
    lab.say(f"the virtual IP leads {backends}")
    rules = "\n".join(
        f"ip saddr {lab.address(client)} ip daddr {VIRTUAL_IP} dnat to {lab.address(backend)}"
        for client, backend in backends.items()
    )
    source = "ct status dnat masquerade" if masquerade else ""
    table = f"""
        table ip virtual
        flush table ip virtual
        table ip virtual {{
            chain to_backend {{
                type nat hook prerouting priority -100
                {rules}
            }}
            chain from_gateway {{
                type nat hook postrouting priority 100
                {source}
            }}
        }}
    """
    lab.switch.nft(table)


def first_roll_out() -> Lab:
    """The name of the seeds lists the first pod, and pods without a node."""
    with Lab("first", 4, seeds=f"pods.test:{PORT}", bootstrap_timeout="4s", **SEALED) as lab:
        answers = lab.name_server()
        answers("pods.test", *lab.hosts)
        first = lab.open(1)
        with lab.step("the first pod founds a cluster, and does not blame a firewall"):
            until("it is synced", lambda: first.ask("synced"))
            assert first.ask("state") == "alone"
            until("a warning", lambda: first.texts("warning", "this node bootstraps a new cluster"))
            assert not first.texts("warning", "UDP is blocked"), warnings(first)
        with lab.step("a pod that is cut off founds too, and merges later"):
            for host, other in ((1, 2), (2, 1)):
                lab.block_to(host, f"ip saddr {lab.address(other)}")
            second = lab.open(2)
            until("it is synced", lambda: second.ask("synced"))
            assert second.ask("state") == "alone"
            lab.unblock(1)
            lab.unblock(2)
            lab.whole()
        with lab.step("further pods join"):
            lab.open(3)
            lab.whole()
        return lab


def own_addresses() -> Lab:
    """The only seed is the node itself, at an address from which its host does not send."""
    with Lab("own", 2, bootstrap_timeout="0") as lab:
        lab.namespace(2).ip("addr add 10.0.0.102/24 dev eth0")
        for host, address in ((1, "127.0.1.1"), (2, "10.0.0.102")):
            with lab.step(f"the node knows itself at {address}"):
                peer = lab.open(host, seeds=f"{address}:{PORT}")
                until("it is synced", lambda peer=peer: peer.ask("synced"))
                assert not warnings(peer), warnings(peer)
        return lab


def behind_virtual_ip(name: str, masquerade: bool, **settings: str) -> Lab:
    with Lab(name, 4, seeds=f"{VIRTUAL_IP}:{PORT}", **settings) as lab:
        route_through_switch(lab)
        balance(lab, {1: 1, 2: 1, 3: 4, 4: 3}, masquerade)
        first = lab.open(1)
        with lab.step("the only pod gets its own packets: a warning names the load balancer"):
            until("a warning", lambda: first.texts("warning", "load balancer"))
            descriptors = first.usage()["fds"]
        with lab.step("it is pinned to itself, and finds a member from another port"):
            second = lab.open(2, seeds="")
            balance(lab, {1: 2, 3: 4, 4: 3}, masquerade)
            lab.whole()
        with lab.step("two pods that are pinned to each other find the others"):
            pair = [lab.open(host) for host in (3, 4)]
            lab.whole(peers=pair)
            balance(lab, {1: 2, 3: 1, 4: 1}, masquerade)
            lab.whole()
            lab.exchange([first, second, *pair], "there")
        until("the other ports are closed", lambda: first.usage()["fds"] <= descriptors)
        return lab


def virtual_ip() -> Lab:
    """The seed is a virtual IP that leaves the source of packets as it is."""
    return behind_virtual_ip("vip", masquerade=False)


def virtual_ip_masquerade() -> Lab:
    """The seed of a sealed cluster is a virtual IP that puts in its own source."""
    return behind_virtual_ip("vipnat", masquerade=True, **SEALED)


def outdated_name() -> Lab:
    """The name of the seeds has only former addresses at first."""
    with Lab("outdated", 4, seeds=f"pods.test:{PORT}") as lab:
        answers = lab.name_server()
        answers("pods.test", 3, 4)
        pods = [lab.open(host) for host in (1, 2)]
        at_most(6, lambda: [pod.id for pod in pods if pod.ask("synced")])
        answers("pods.test", 1, 2)
        since = time.monotonic()
        lab.figure(f"the pods meet {lab.whole() - since:.1f} s after the right answer")
        return lab


def restart_without_seeds() -> Lab:
    """A member crashes, and its host starts a process without seeds."""
    with Lab("comeback", 3, dead_probe_interval="2s", **SEALED) as lab:
        *others, last = lab.open_all()
        for name in ("h3", "renamed"):
            with lab.step(f"it comes back as {name}"):
                last.kill()
                lab.all_hold("dead", last.id, others)
                since = time.monotonic()
                last = lab.open(3, name, seeds="")
                lab.figure(f"{name} is back after {lab.whole() - since:.1f} s")
                lab.exchange([*others, last], name)
        with lab.step("a process of another cluster stays out"):
            last.kill()
            foreign = lab.open(3, "foreign", seeds="", cluster="another")
            until("it is contacted", lambda: foreign.texts("warning", "another cluster"))
            at_most(4, lambda: [peer.id for peer in others if peer.holds("foreign")])
        return lab


ALL = [
    first_roll_out,
    own_addresses,
    virtual_ip,
    virtual_ip_masquerade,
    outdated_name,
    restart_without_seeds,
]
