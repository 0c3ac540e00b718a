"""Scenarios about addresses (README.md): which one a node advertises, and wrong settings."""

from support.waiting import until
from netns.cluster import PORT, Lab
from netns.scenarios import at_most, nobody, words

# Time to observe that nobody is suspected.
QUIET_SECONDS = 10


def advertised(peer):
    """The address that a peer advertises."""
    return next(m["address"] for m in peer.ask("members") if m["self"])


def add_network(lab, host, name, address, *more):
    """Gives a host an address in another network, where nobody else is. `more`: for `ip`."""
    lab.namespace(host).ip(
        f"link add {name}0 type veth peer name {name}1",
        f"addr add {address}/24 dev {name}0",
        f"link set {name}0 up",
        f"link set {name}1 up",
        *more,
    )


def without_network():
    """The first node starts without a network, then with one that is not the cluster's."""
    with Lab("nonet", 3) as lab:
        lab.namespace(1).ip("link set eth0 down")
        first = lab.open(1)
        with lab.step("without a network the node advertises loopback, and a warning says so"):
            assert advertised(first) == f"127.0.0.1:{PORT}"
            until("a warning", lambda: first.texts("warning", "set advertise"))
        with lab.step("another network is up: the node advertises its address there"):
            add_network(lab, 1, "other", "172.31.0.1")
            until("it moves", lambda: advertised(first) == f"172.31.0.1:{PORT}")
        with lab.step("the cluster's network is up: members find the node there"):
            lab.namespace(1).ip("link set eth0 up")
            others = [lab.open(host, seeds=f"{lab.address(1)}:{PORT}") for host in (2, 3)]
            until("it moves", lambda: advertised(first) == f"{lab.address(1)}:{PORT}")
            lab.whole()
            lab.exchange([first, *others], "there")
        return lab


def same_address():
    """All hosts share one address, to which their default route leads (as Vagrant's NAT)."""
    with Lab("nat", 3) as lab:
        for host in lab.hosts:
            add_network(lab, host, "nat", "10.0.2.15", "route add default via 10.0.2.2")
        first = lab.open(1)
        with lab.step("the first node advertises the common address"):
            assert advertised(first) == f"10.0.2.15:{PORT}"
        with lab.step("others cannot reach it there: it advertises the address that they see"):
            others = [lab.open(host, seeds=f"{lab.address(1)}:{PORT}") for host in (2, 3)]
            until("it moves", lambda: advertised(first) == f"{lab.address(1)}:{PORT}")
            lab.whole()
            lab.exchange([first, *others], "there")
        return lab


def versions():
    """Members with IPv4, with IPv6 and with both are in one cluster."""
    with Lab("versions", 6) as lab:
        for host in lab.hosts:
            lab.namespace(host).ip(f"addr add fd00::{host}/64 dev eth0 nodad")
        v4, v6 = f"{lab.address(1)}:{PORT}", f"[fd00::1]:{PORT}"
        both = [lab.open(1, bind=f":{PORT}")]
        both += [lab.open(host, bind=f":{PORT}", seeds=f"{v6},{v4}") for host in (2, 3)]
        only4 = [lab.open(4, seeds=v4)]
        only6 = [lab.open(host, bind=f"[fd00::{host}]:{PORT}", seeds=v6) for host in (5, 6)]
        with lab.step("nodes with both versions advertise IPv4"):
            until(
                "they do",
                lambda: (
                    {advertised(p).split(":")[0] for p in both}
                    == {lab.address(host) for host in (1, 2, 3)}
                ),
            )
        with lab.step("all know each other, and read what each has written"):
            lab.figure(
                f"IPv4, IPv6 and both: whole {words(lab.whole() - lab.began)} after the start"
            )
            lab.exchange(lab.running(), "versions")
        with lab.step("those with one version are warned"):
            until("IPv4", lambda: all(peer.texts("warning", "has only IPv4") for peer in only4))
            until("IPv6", lambda: all(peer.texts("warning", "has only IPv6") for peer in only6))
        with lab.step("nobody is suspected"):
            at_most(QUIET_SECONDS, lambda: "")
            nobody("suspected", lab.running(), {peer.id for peer in lab.running()})
        return lab


def wrong_advertise():
    """Newcomers advertise addresses at which they cannot be reached."""
    wrong = {
        "nobody": f"10.0.0.99:{PORT}",
        "loopback": f"127.0.0.1:{PORT}",
        "port": "10.0.0.2:5000",
        "version": f"[fd00::2]:{PORT}",
        "seed": f"10.0.0.1:{PORT}",
    }
    with Lab("wrong", 2) as lab:
        seed = lab.open(1)
        for name, address in wrong.items():
            with lab.step(f"{name}: the seed and the newcomer are warned of {address}"):
                newcomer = lab.open(2, name, advertise=address, seeds=f"{lab.address(1)}:{PORT}")
                says = f"a joining node at {lab.address(2)}:{PORT} advertises {address}"
                until("the seed", lambda: seed.texts("warning", says))
                says = f"cannot reach it at its advertised address {address}"
                until("the newcomer", lambda: newcomer.texts("warning", says))
                assert newcomer.ask("state") == "starting", newcomer.ask("state")
                newcomer.kill()
        with lab.step("none of them was a member"):
            assert [member["id"] for member in seed.ask("departed")] == [seed.id]
        return lab


def followed_name():
    """The name in the setting `advertise` gets another address."""
    with Lab("name", 3) as lab:
        answers = lab.name_server()
        answers("two.example", 2)
        seeds = f"{lab.address(1)}:{PORT}"
        peers = [lab.open(1), lab.open(2, seeds=seeds, advertise="two.example")]
        peers.append(lab.open(3, seeds=seeds))
        lab.whole()
        with lab.step("host and name get another address: all others know the member there"):
            lab.move(2, lab.address(44))
            answers("two.example", 44)
            there = f"{lab.address(44)}:{PORT}"
            others = [peers[0], peers[2]]
            until("all know it", lambda: all(p.view["h2"]["address"] == there for p in others))
            lab.whole()
            lab.exchange(peers, "moved")
        return lab


def link_local():
    """Hosts have nothing but the link-local IPv6 addresses that each interface gives itself."""
    with Lab("link", 3, bind=f":{PORT}") as lab:
        for host in lab.hosts:
            lab.namespace(host).ip(f"addr del {lab.address(host)}/24 dev eth0")

        def own(host):
            line = lab.namespace(host).run("ip", "-o", "-6", "addr", "show", "dev", "eth0")
            return "" if "tentative" in line else line.split()[3].split("/")[0]

        until("the addresses can be used", lambda: all(own(host) for host in lab.hosts))
        peers = [lab.open(1)]
        peers += [lab.open(host, seeds=f"[{own(1)}%eth0]:{PORT}") for host in (2, 3)]
        with lab.step("they find each other, and a large value arrives"):
            lab.whole()
            peers[1].ask("set_large", "large", "1000000")
            until(
                "all have it", lambda: all(p.ask("get", "h2", "large") == 1_000_000 for p in peers)
            )
        return lab


ALL = [without_network, same_address, versions, wrong_advertise, followed_name, link_local]
