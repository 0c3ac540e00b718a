"""Scenarios without the address of a seed (README.md): multicast, state files, ranges of ports."""

from __future__ import annotations

import pathlib
import tempfile
import time

from netns.addresses import add_network, advertised
from netns.cluster import PORT, Lab, Peer
from support.waiting import until

LAN_PORT = 4710
LAN = f"lan+{LAN_PORT}"
KEY = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8="
# Ends a wait for two beacons of nodes with company.
MERGE_SECONDS = 90


def warnings(peer: Peer, cause: str) -> list[str]:
    """The warnings of a peer that link to this heading of the troubleshooting page."""
    return [text for text in peer.texts("warning", "") if text.endswith(f"#{cause}")]


def listeners(lab: Lab, host: int) -> int:
    """The number of sockets on a host that are bound to the port of beacons."""
    tables = lab.namespace(host).run("cat", "/proc/net/udp", "/proc/net/udp6")
    return sum(line.split()[1].endswith(f":{LAN_PORT:04X}") for line in tables.splitlines())


def lan_clusters() -> Lab:
    """A plain and a sealed cluster share hosts and port. Their halves meet only later."""
    with Lab("lan", 4, seeds=LAN, bind=":0") as lab:
        lab.split()
        with lab.step("each half of each cluster forms"):
            plain = [lab.open(host) for host in lab.hosts]
            sealed = [
                lab.open(
                    host, f"s{host}", cluster="sealed", seal="require", keys=KEY, bind="0.0.0.0:0"
                )
                for host in lab.hosts
            ]
            for half in (plain[::2], plain[1::2], sealed[::2], sealed[1::2]):
                lab.whole(peers=half)
        with lab.step("the halves merge, and the clusters do not"):
            lab.heal()
            for cluster in (plain, sealed):
                lab.whole(MERGE_SECONDS, cluster)
                lab.exchange(cluster, "there")
        with lab.step("an observer finds the cluster"):
            observer = lab.open(1, "observer", observer="on")
            until("it reads", lambda: observer.ask("get", "h4", "mark") == "there")
        for peer in lab.running():
            assert not warnings(peer, "cluster") + warnings(peer, "sealed"), peer.id
            assert peer.ask("metrics")["dropped_cluster"] == 0, peer.id
        return lab


def lan_late_network() -> Lab:
    """Workers meet on a host with only loopback, and meet others when its interface is up."""
    with Lab("lanlate", 2, seeds=LAN, bind=":0") as lab:
        lab.namespace(1).ip("link set eth0 down")
        with lab.step("workers meet on loopback"):
            workers = [lab.open(1, f"w{n}") for n in range(3)]
            lab.whole()
        with lab.step("the interface is up"):
            lab.open(2)
            lab.namespace(1).ip("link set eth0 up")
            lab.whole(MERGE_SECONDS)
            lab.exchange(lab.running(), "there")
        with lab.step("nodes without the seed close their sockets"):
            assert listeners(lab, 1) >= len(workers)
            for worker in workers:
                worker.ask("reconfigure", "seeds", "")
            until("no socket has the port", lambda: listeners(lab, 1) == 0)
            lab.whole()
        return lab


def lan_interfaces() -> Lab:
    """The default route of each host leads to a network of its own, with the same address."""
    with Lab("lanmany", 3, seeds=LAN, bind=f":{PORT}") as lab:
        for host in lab.hosts:
            add_network(lab, host, "nat", "10.0.2.15", "route add default via 10.0.2.2")
        peers = [lab.open(host) for host in lab.hosts]
        lab.whole()
        for peer in peers:
            assert advertised(peer) == f"{lab.address(peer.host)}:{PORT}"
        return lab


def lan_ipv6() -> Lab:
    """Hosts have only IPv6: first link-local addresses, then others too."""
    with Lab("lansix", 3, seeds=LAN, bind=f":{PORT}") as lab:
        for host in lab.hosts:
            lab.namespace(host).ip(f"addr del {lab.address(host)}/24 dev eth0")
        with lab.step("link-local addresses"):
            peers = [lab.open(host) for host in lab.hosts]
            lab.whole()
        with lab.step("other addresses"):
            for peer in peers:
                peer.kill()
                lab.namespace(peer.host).ip(f"addr add fd00::{peer.host}/64 dev eth0 nodad")
            peers = [lab.open(host, f"g{host}") for host in lab.hosts]
            lab.whole()
            assert advertised(peers[0]) == f"[fd00::1]:{PORT}"
        return lab


def lan_in_vain() -> Lab:
    """The switch drops multicast, a host has no interface that is up, and a port is taken."""
    with Lab("lanvain", 4, seeds=LAN) as lab:
        for host in (1, 2, 4):
            lab.block_from(host, "ip daddr 224.0.0.0/4")
        lab.namespace(3).ip("link set eth0 down", "link set lo down")
        lab.open(4, "squatter", cluster="other", seeds="", bind=f"0.0.0.0:{LAN_PORT}")
        causes = {
            1: "the network must support multicast",
            2: "no member was found",
            3: "cannot send beacons",
            4: f"is using UDP port {LAN_PORT}",
        }
        peers = [lab.open(host) for host in causes]
        for peer in peers:
            until(f"{peer.id} is warned", lambda peer=peer: warnings(peer, "lan"))
            (text,) = warnings(peer, "lan")
            assert causes[peer.host] in text, text
            assert peer.ask("state") == "alone"
        return lab


def restart_by_state_file() -> Lab:
    """All processes are killed. The seed stays away, and only one host keeps its address."""
    with tempfile.TemporaryDirectory() as directory, Lab("statefile", 6) as lab:
        files = {host: pathlib.Path(directory, f"state{host}") for host in lab.hosts}
        lab.settings["seeds"] = f"{lab.address(1)}:{PORT}"
        peers = [lab.open(host, state_file=files[host]) for host in lab.hosts]
        lab.whole()
        kept = f"member {lab.address(6)}:{PORT}\n"
        until("all files name it", lambda: all(kept in file.read_text() for file in files.values()))
        for peer in peers:
            peer.kill()
        for host in range(2, 6):
            lab.move(host, f"10.0.0.{100 + host}")
        with lab.step("the host with the known address starts last"):
            for host in range(2, 7):
                lab.open(host, f"n{host}", state_file=files[host])
            since = time.monotonic()
            lab.figure(f"one cluster {lab.whole() - since:.2f} s after the last start")
        return lab


def bad_disks() -> Lab:
    """State files on a full disk, on a read-only one, and mounted as a single file."""
    with Lab("disks", 1) as lab, tempfile.TemporaryDirectory() as directory:
        seed = lab.open(1)
        single = pathlib.Path(directory, "single")
        single.touch()
        inside = pathlib.Path(directory, "inside")
        inside.mkdir()
        mounts = {
            "full": 'mount -t tmpfs -o size=4k none "$0" && head -c 4096 /dev/zero > "$0/fill"',
            "read-only": 'mount -t tmpfs -o ro none "$0"',
            "single": 'touch "$0/state" && mount --bind "$0/../single" "$0/state"',
        }
        # Each process has its own mounts.
        within = lab.within(1)
        for name, mount in mounts.items():
            command = [*within, "sh", "-c", f'{mount} && exec "$@"', str(inside)]
            lab.within = lambda _, command=command: command
            lab.open(1, name, bind=":0", seeds=advertised(seed), state_file=inside / "state")
        lab.whole()
        for name in ("full", "read-only"):
            peer = lab.peers[name]
            until("a warning", lambda peer=peer: peer.texts("warning", "cannot be written"))
        until("the file is written", lambda: f"member {advertised(seed)}\n" in single.read_text())
        return lab


def range_of_workers() -> Lab:
    """Workers with a range of ports and no seeds, also after the first one has gone."""
    with Lab("rangehints", 1, bind=f":{PORT}-{PORT + 9}") as lab:
        first, *_ = [lab.open(1, f"w{n}") for n in range(3)]
        lab.whole()
        with lab.step("a worker of another cluster has the first port"):
            first.ask("leave")
            first.kill()
            other = lab.open(1, "other", cluster="other")
            assert advertised(other).endswith(f":{PORT}")
            lab.open(1, "w3")
            lab.whole(peers=[peer for peer in lab.running() if peer is not other])
        assert not [text for peer in lab.running() for text in warnings(peer, "cluster")]
        return lab


ALL = [
    lan_clusters,
    lan_late_network,
    lan_interfaces,
    lan_ipv6,
    lan_in_vain,
    restart_by_state_file,
    bad_disks,
    range_of_workers,
]
