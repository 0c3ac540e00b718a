"""Scenarios about the forms of seeds and addresses (README.md): DNS, files, ranges, interfaces."""

import base64
import os
import sys
import time

from netns.addresses import add_network, advertised
from netns.cluster import BUILD, PEER, PORT, SERVER, Lab
from support.waiting import until

# No host has this address, and `silence` makes packets to it vanish.
SILENT = "10.0.0.253"


def name_server(lab: Lab, resolv: str, *lines: str) -> None:
    """Starts dnsmasq for the domain `test` with these lines, and gives all hosts `resolv`."""
    lab.name_server("local=/test/", *lines, resolv=resolv)


def silence(lab: Lab) -> None:
    """Keeps the hosts from learning that nobody has the address `SILENT`."""
    for namespace, device in [(lab.switch, "lan")] + [
        (lab.namespace(host), "eth0") for host in lab.hosts
    ]:
        namespace.ip(f"neigh add {SILENT} lladdr 02:00:00:00:00:99 dev {device}")


def refusal(lab: Lab, host: int, *settings: str) -> str:
    """The error of a node that cannot open."""
    with lab.start(host, [PEER, f"cluster={lab.name}", "seal=off", *settings]) as node:
        assert node.finish() != 0, f"a node opens with {settings}"
        return node.log()


def dead_name_server() -> Lab:
    """The first name server is silent, and the resolver waits 6 s for it."""
    with Lab("deadns", 4) as lab:
        name_server(
            lab,
            f"nameserver {SILENT}\nnameserver {SERVER}\noptions timeout:6\n",
            *(f"host-record=h{host}.test,{lab.address(host)}" for host in lab.hosts),
            f"srv-host=_gossip._udp.test,h1.test,{PORT}",
        )
        silence(lab)
        add_network(lab, 3, "other", "172.31.0.3")
        lab.open(1)
        lab.open(2, seeds="dns+h1.test")
        third = lab.open(3, seeds="dnssrv+_gossip._udp.test", advertise="h3.test")
        lab.open(4, seeds=lab.address(1), bind=f"h4.test:{PORT}")
        with lab.step("all late answers are used"):
            lab.whole()
            until("advertise", lambda: third.texts("log", "resolves to this address"))
        return lab


def hanging_names() -> Lab:
    """The name server of one domain never answers."""
    with Lab("hanging", 3) as lab:
        name_server(
            lab,
            f"nameserver {SERVER}\noptions timeout:30 attempts:5\n",
            f"server=/slow.test/{SILENT}",
            "dns-forward-max=1000",
            f"host-record=up.test,{lab.address(1)}",
        )
        silence(lab)
        slow = [f"s{i}.slow.test" for i in range(40)]
        keys, seeds = BUILD / "hanging.keys", BUILD / "hanging.seeds"
        old, new = (base64.b64encode(bytes([byte]) * 32).decode() for byte in (1, 2))
        keys.write_text(f"{old}\n")
        seeds.write_text("\n".join(slow))
        lab.settings.update(keys_file=keys, seal="require")
        first = lab.open(1)
        listed = lab.open(
            2, seeds=",".join([*slow, *(f"{name}:1" for name in slow[:9]), "up.test"])
        )
        filed = lab.open(3, seeds=f"file+{seeds}", advertise="s0.slow.test")
        with lab.step("a good name behind the hanging ones works, also if a file gets it later"):
            lab.whole(peers=[first, listed])
            seeds.write_text("\n".join([*slow, "up.test"]))
            lab.whole()
        with lab.step("keys_file is read"):
            keys.write_text(f"{old}\n{new}\n")
            until("all", lambda: all(p.texts("log", "keys_file: the keys") for p in lab.running()))
        with lab.step("the host is warned of the name in advertise"):
            until("a warning", lambda: filed.texts("warning", "no name server responded"))
        with lab.step("each name has one thread, and the process ends although they hang"):
            for peer in (listed, filed):
                more = peer.usage()["threads"] - first.usage()["threads"]
                assert abs(more - len(slow)) <= 2, f"{peer.id} has {more} more threads"
                since = time.monotonic()
                assert peer.finish() == 0
                lab.figure(f"{peer.id} ends in {time.monotonic() - since:.2f} s")
        return lab


def srv_records() -> Lab:
    """200 records, of which one leads to a member."""
    with Lab("srv", 3) as lab:
        service = "_gossip._udp.shop.test"
        name_server(
            lab,
            f"search other.test shop.test\nnameserver {SERVER}\noptions ndots:5\n",
            *(f"srv-host={service},pod-{i}.shop.test,{5000 + i}" for i in range(200)),
            # The server adds no address to the record of a target that it has in this form.
            f"address=/pod-137.shop.test/{lab.address(1)}",
            *(f"host-record=pod-{i}.shop.test,{lab.address(1)}" for i in range(200) if i != 137),
            f"cname=alias.test,{service}",
        )
        lab.open(1, bind=":5137")
        second = lab.open(2, seeds="dnssrv+_gossip._udp")
        third = lab.open(3, seeds="dnssrvnoa+alias.test")
        with lab.step("both find the member"):
            lab.whole()
            assert not any(peer.texts("warning", "be resolved") for peer in (second, third))
        with lab.step("a name without records is named"):
            wrong = lab.open(3, "wrong", bind=":0", seeds="dnssrv+pod-1.shop.test")
            until("a warning", lambda: wrong.texts("warning", "has no SRV records"))
        return lab


def seeds_file() -> Lab:
    """A file of seeds comes late, and has a wrong line."""
    with Lab("file", 2) as lab:
        path, new = BUILD / "file.seeds", BUILD / "file.seeds.new"
        path.unlink(missing_ok=True)
        lab.open(1)
        second = lab.open(2, seeds=f"file+{path}")
        with lab.step("a missing file and a FIFO are named"):
            until("a warning", lambda: second.texts("warning", "cannot be read"))
            os.mkfifo(path)
            until("a line", lambda: second.texts("log", "not a regular file"))
        with lab.step("the right line is used, and the wrong one is named"):
            new.write_text(f"\ufeff# seeds\r\n10.0.0.300\r\n{lab.address(1)} # first\r\n", "utf-8")
            new.rename(path)
            lab.whole()
            until("a warning", lambda: second.texts("warning", "line 2 contains"))
        return lab


def port_range() -> Lab:
    """All workers of two hosts have the same settings."""
    with Lab("range", 2, bind=":4711-4713", seeds="10.0.0.1") as lab:
        with lab.step("each worker is a member at a port of its own"):
            peers = [lab.open(host, f"h{host}w{i}") for host in (2, 1) for i in range(3)]
            lab.whole()
            ports = [advertised(peer).split(":")[1] for peer in peers]
            assert ports == ["4711", "4712", "4713"] * 2, ports
        with lab.step("one more is refused"):
            assert "widen the range" in refusal(lab, 1, "bind=:4711-4713")
        return lab


def interfaces() -> Lab:
    """The default route of each host leads to a network that is not the cluster's."""
    with Lab("interfaces", 5, seeds="10.0.0.1", tags="topology.kubernetes.io/zone=a") as lab:
        name_server(lab, f"nameserver {SERVER}\n", "domain-needed")
        for host in lab.hosts:
            add_network(lab, host, "nat", "10.0.2.15", "route add default via 10.0.2.2")
        lab.open(1, bind=f"eth0:{PORT}")
        lab.open(2, bind=f"10.0.0.0/24:{PORT}")
        lab.open(3, advertise="10.0.0.0/24")
        moving = [lab.open(4, advertise="eth0"), lab.open(5, advertise="interface+eth0")]
        with lab.step("all have the address of the cluster's network"):
            lab.whole()
        with lab.step("advertise follows the interface, and warns while it has no address"):
            lab.namespace(4).ip("addr flush dev eth0")
            lab.move(5, lab.address(55))
            until("a warning", lambda: moving[0].texts("warning", "or subnet matches no"))
            lab.namespace(4).ip(f"addr add {lab.address(44)}/24 dev eth0")
            there = [f"{lab.address(host)}:{PORT}" for host in (44, 55)]
            until("both move", lambda: [advertised(peer) for peer in moving] == there)
            lab.whole()
        with lab.step("errors list the addresses of the host"):
            for setting in ("bind=eth9:1", "bind=eth9", "bind=10.9.0.0/16", "advertise=fd00::/8"):
                assert "10.0.0.1/24 (eth0)" in refusal(lab, 1, setting), setting
        return lab


def loopback_name() -> Lab:
    """The name of the host has the address that Debian gives it."""
    with Lab("loopname", 2) as lab:
        name_server(lab, f"nameserver {SERVER}\n", "host-record=db1.test,127.0.1.1")
        peers = [lab.open(1, bind=f"db1.test:{PORT}"), lab.open(2, advertise="db1.test")]
        says = "db1.test resolves to the loopback address 127.0.1.1"
        until("warnings", lambda: all(peer.texts("warning", says) for peer in peers))
        return lab


DESCRIBE = """
import sys, time, cluster_gossip
node = cluster_gossip.Node(registry=sys.argv[1], bind=sys.argv[2], seal="off")
node.on_change(lambda it: print(it.text, flush=True), kinds=cluster_gossip.Kind.WARNING)
while "  listed" not in node.describe():
    time.sleep(0.05)
print(node.describe(), flush=True)
sys.stdin.read()
"""


def registry_names() -> Lab:
    """/etc/hosts has the host's own name at 127.0.1.1, and disagrees with DNS about the service."""
    with Lab("registrynames", 1) as lab:
        records = [f"host-record={name}.test,{lab.address(2)}" for name in ("shop", "h2")]
        name_server(lab, f"nameserver {SERVER}\n", "local-ttl=77", *records)
        hosts, members = BUILD / "registrynames.etc-hosts", BUILD / "registrynames.members"
        hosts.write_text(f"127.0.1.1 h1.test\n{lab.address(3)} shop.test\n")
        members.write_text("h1.test\nh2.test\n")

        def shows(registry: str, *parts: str) -> None:
            output = BUILD / "registrynames.output"
            output.write_text("")
            mount = ["unshare", "--mount", "sh", "-ec", 'mount --bind "$0" /etc/hosts; exec "$@"']
            program = [sys.executable, "-c", DESCRIBE, registry, lab.address(1)]
            with lab.start(1, [*mount, hosts, *program], stdout=output):
                for part in parts:
                    until(part, lambda part=part: part in output.read_text())

        shows(f"file+{members}", f"listed {lab.address(1)}: member", "TTL 77 s")
        shows("shop.test", f"listed {lab.address(3)}:", "this node uses /etc/hosts")
        return lab


ALL = [
    registry_names,
    dead_name_server,
    hanging_names,
    srv_records,
    seeds_file,
    port_range,
    interfaces,
    loopback_name,
]
