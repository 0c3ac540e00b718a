"""Scenarios about proxies for TCP, and about ICMP errors (README.md)."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable
from functools import partial

from netns import sidecar
from netns.cluster import PORT, Lab, Peer
from netns.scenarios import at_most, nobody, span, words
from support.waiting import until

UNKNOWN = "for an unknown reason"
STALLED = "its host accepts connections, but the process does not answer"
ENDED = "its process has ended, or another one has its address"


def add_proxy(lab: Lab, host: int, mode: str, hook: str = "output") -> Callable[[str], str]:
    """Redirects the connections of a host to a proxy there. Returns what changes its mode.

    `hook` is "output" for those that the host opens, and "prerouting" for those to it.
    """
    proxy = lab.start(host, [sys.executable, sidecar.__file__])
    proxy.request(mode)
    rule = f"tcp dport {PORT} meta mark != {sidecar.MARK} redirect to :{sidecar.PORT}"
    lab.namespace(host).nft(
        f"table ip mesh {{ chain c {{ type nat hook {hook} priority -100; {rule}; }}; }}"
    )
    return proxy.request


def warnings(peers: list[Peer]) -> list[str]:
    return [text for peer in peers for text in peer.texts("warning", "")]


def dropping_proxies() -> Lab:
    """Each of several senders has a proxy that loses streams in a way of its own."""
    modes = ["close", "http", "reset", "drop", "deaf", "stall"]
    with Lab("dropping", 2 * len(modes)) as lab:
        pairs = []
        for i, mode in enumerate(modes):
            change = add_proxy(lab, 2 * i + 1, mode)
            seeds = f"{lab.address(2 * i + 1)}:{PORT}"
            sender = lab.open(2 * i + 1, f"{mode}-sender", seeds=seeds)
            sender.ask("noise", "small", "1000", "100")
            sender.ask("noise", "large", "1", "2000000")
            pairs.append((mode, change, [sender, lab.open(2 * i + 2, mode, seeds=seeds)]))
        for mode, _, pair in pairs:
            with lab.step(f"{mode}: all values arrive, and only the proxy is blamed"):
                lab.agree(pair, entries={pair[0].id: 1001, pair[1].id: 0})
                texts = until("a warning", lambda pair=pair: warnings(pair))
                assert all(f"Exclude port {PORT} from the proxy" in text for text in texts), texts
                nobody("dead", pair, [peer.id for peer in pair])
        for _, change, _ in pairs:
            change("forward")
        for mode, _, (sender, receiver) in pairs:
            with lab.step(f"{mode}: the proxy is repaired, and streams are used again"):
                until("streams", lambda s=sender: not s.ask("metrics")["paths_without_streams"], 60)
                before = receiver.ask("metrics")["tcp_received_bytes"]
                sender.ask("noise", "later", "1", "100000")
                lab.agree([sender, receiver])
                assert receiver.ask("metrics")["tcp_received_bytes"] > before + 100_000
        return lab


def slow_proxy() -> Lab:
    """A proxy takes all bytes at once, and passes them on slowly."""
    with Lab("slowproxy", 2) as lab:
        add_proxy(lab, 1, "slow")
        peers = lab.open_all()
        with lab.step("a value arrives on a stream, once, and nobody is warned"):
            peers[0].ask("noise", "large", "1", "300000")
            lab.figure(f"300 kB through a slow proxy: {words(lab.agree(peers))}")
            assert not warnings(peers), warnings(peers)
            assert 300_000 < peers[0].ask("metrics")["tcp_sent_bytes"] < 400_000
        return lab


def reasons_given(lab: Lab, dead: Peer, since: float) -> set[str]:
    """The reasons with which members have declared a peer dead."""
    texts = [text for peer in lab.peers.values() for text in peer.texts("log", " is dead: ", since)]
    return {text.split(" is dead: ")[1] for text in texts if f"{lab.address(dead.host)}:" in text}


def deaths(lab: Lab, peers: list[Peer], lost: set[str], ended: set[str]) -> None:
    """Stops a process, cuts off a host, and ends a process. Checks the reasons of their deaths."""
    *others, stopped, unplugged, killed = peers
    for peer, fault, reasons in (
        (killed, killed.kill, ended),
        (unplugged, lambda: lab.unplug(unplugged.host), lost),
        (stopped, stopped.pause, {STALLED}),
    ):
        with lab.step(f"{peer.id} is dead with one of the reasons {reasons}"):
            since = time.monotonic()
            fault()
            times = lab.all_hold("dead", peer.id, others)
            given = until("a reason", partial(reasons_given, lab, peer, since))
            lab.figure(f"{lab.name}: dead {span(times)}: {given}")
            assert given <= reasons, given
            # Cut off, it would declare the others dead.
            if peer is unplugged:
                peer.kill()
    nobody("dead", others, [peer.id for peer in others])


def sidecars(name: str, mode: str) -> Lab:
    with Lab(name, 6) as lab:
        for host in lab.hosts:
            add_proxy(lab, host, mode)
        peers = lab.open_all()
        deaths(lab, peers, {UNKNOWN}, {ENDED})
        assert sum(peer.ask("metrics")["connects_proxy"] for peer in peers[:3]) > 0
        return lab


def passing_sidecars() -> Lab:
    """Each host has a proxy that accepts its connections, and then tries the destination."""
    return sidecars("passing", "forward")


def closing_sidecars() -> Lab:
    """Each host has a proxy that accepts its connections, and closes them."""
    return sidecars("closing", "close")


def closing_at_receivers() -> Lab:
    """Each host has a proxy that closes the connections to it, as one that requires TLS does."""
    with Lab("strict", 6) as lab:
        for host in lab.hosts:
            add_proxy(lab, host, "close", "prerouting")
        deaths(lab, lab.open_all(), {"neither the process nor its host answers"}, {ENDED})
        return lab


def without_tcp_probes() -> Lab:
    """Members take no evidence from connections."""
    with Lab("noprobes", 6, tcp_probes="off") as lab:
        peers = lab.open_all()
        before = peers[0].ask("metrics")["tcp_probes"]
        deaths(lab, peers, {UNKNOWN}, {UNKNOWN})
        assert peers[0].ask("metrics")["tcp_probes"] == before
        return lab


def icmp_errors(name: str, near: str, far: str, bits: int) -> Lab:
    """Hosts 1 to 3 reach host 4 through host 5. `near`, `far`: how their addresses begin."""
    is_v6 = ":" in near
    version, flag = ("-6", "nodad") if is_v6 else ("-4", "")
    seeds = f"[{near}1]:{PORT}" if is_v6 else f"{near}1:{PORT}"
    # Pushed values fit the minimum MTU. Only anti-entropy sends larger datagrams.
    settings = {"log_level": "debug", "max_packet": 1400, "rumors": "off"}
    with Lab(name, 5, bind=f":{PORT}", seeds=seeds, **settings) as lab:

        def ip(host: int, *lines: str) -> None:
            for line in lines:
                lab.namespace(host).run("ip", version, *line.split())

        router = ["net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=1"]
        lab.namespace(5).run("sysctl", "-qw", *router, "net.ipv4.icmp_ratelimit=0")
        ip(5, f"link add far0 type veth peer name far0 netns {lab.namespace(4).pid}")
        for host in lab.hosts:
            lab.namespace(host).run("ip", "-4", "addr", "flush", "dev", "eth0")
        for host in (1, 2, 3, 5):
            ip(host, f"addr add {near}{host}/{bits} dev eth0 {flag}")
        for host in (4, 5):
            ip(host, f"addr add {far}{host}/{bits} dev far0 {flag}", "link set far0 up")
        for host in (1, 2, 3, 4):
            ip(host, f"route add default via {far if host == 4 else near}5")
        peers = [lab.open(host) for host in (1, 2, 3, 4)]
        lab.whole()
        first = peers[0]

        def write(size: int) -> None:
            for _ in range(40):
                first.ask("noise", "key", "8", str(size))
                at_most(0.05, lambda: "")
            lab.agree(peers)
            failed = [text for text in first.texts("log", "sending to") if near in text]
            assert not failed, failed

        with lab.step("the router reports a smaller MTU: only that path gets smaller packets"):
            for host in (4, 5):
                ip(host, "link set far0 mtu 1280")
            write(1300)
            metrics = first.ask("metrics")
            assert (metrics["paths_narrow"], metrics["datagram_limit"]) == (1, 1400)
        with lab.step("the router prohibits the way: no datagram to another member fails"):
            before = first.ask("metrics")["unreachables"]
            ip(5, f"rule add from {near}1 to {far}4 prohibit")
            write(10)
            assert first.ask("metrics")["unreachables"] > before
        with lab.step("the host's own firewall rejects them: the same"):
            rule = f"{'ip6' if is_v6 else 'ip'} daddr {far}4 reject with icmpx admin-prohibited"
            lab.namespace(1).nft(
                f"table inet t {{ chain c {{ type filter hook output priority 0; {rule}; }}; }}"
            )
            write(10)
        nobody("dead", peers, [peer.id for peer in peers])
        return lab


def icmp_errors_v4() -> Lab:
    return icmp_errors("icmp4", "10.1.0.", "10.2.0.", 24)


def icmp_errors_v6() -> Lab:
    return icmp_errors("icmp6", "fd01::", "fd02::", 64)


ALL = [
    dropping_proxies,
    slow_proxy,
    passing_sidecars,
    closing_sidecars,
    closing_at_receivers,
    without_tcp_probes,
    icmp_errors_v4,
    icmp_errors_v6,
]
