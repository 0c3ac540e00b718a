"""One cluster of all languages: each reads all others, also after one was stopped or killed."""

import contextlib
import random
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from driver import LANGUAGES, Peer, Term, escape
from support.waiting import until
from cluster_gossip import Kind, Node

RANDOM = random.Random(1)
VALUES = {
    "no bytes": "bytes -",
    "one byte": "bytes 00",
    "every byte": f"bytes {bytes(range(256)).hex()}",
    "60 kB": f"bytes {RANDOM.randbytes(60_000).hex()}",
    "1 MB": f"bytes {RANDOM.randbytes(1_000_000).hex()}",
    "text": "text plain",
    "no text": "text -",
    "Unicode": f"text {escape('grüße ✓ 🔑')}",
    "zero in text": "text a%00b",
    "true": "bool true",
    "false": "bool false",
    "zero": "int 0",
    "minus one": "int -1",
    "smallest int": f"int {-(2**63)}",
    "largest int": f"int {2**63 - 1}",
    "double": "double -0.1",
    "whole double": "double 1.0",
    "minus zero": "double -0.0",
    "smallest double": "double 5e-324",
    "largest double": "double 1.7976931348623157e+308",
    "infinity": "double inf",
    "not a number": "double nan",
}
KEYS = ["plain", escape("Schlüssel 🔑"), "zero%00inside", "k" * 255]
# Long enough to be suspected, since a probe takes a second. Far below suspicion_stalled.
STOP_SECONDS = 3


class Cluster(contextlib.ExitStack):
    """A member of each language. The node of each peer is called n, its id is the language."""

    def __init__(self):
        super().__init__()
        self.peers = {}

    def start(self, language):
        seeds = ",".join(peer.ask("address n") for peer in self.peers.values())
        peer = self.enter_context(Peer(language))
        peer.expect(f"open n id={escape(language)} cluster=mixed bind=127.0.0.1:0 seeds={seeds}")
        self.peers[language] = peer

    def exchange(self, key, value):
        """Each sets the key, then each reads it from each, itself included."""
        for peer in self.peers.values():
            peer.expect(f"set n {key} {value}")
        for reader in self.peers.values():
            for writer in self.peers:
                reader.expect(f"get n {escape(writer)} {key}", value)


@pytest.fixture(scope="module")
def cluster():
    with Cluster() as cluster:
        for language in LANGUAGES:
            cluster.start(language)
        for peer in cluster.peers.values():
            peer.expect(f"wait_members n {len(LANGUAGES)}")
        yield cluster
        for peer in cluster.peers.values():
            peer.expect("close n")


@pytest.fixture(scope="module")
def dead(cluster):
    """Ids of the members that a node in this process has seen die."""
    ids = []
    with Node(
        cluster="mixed", bind="127.0.0.1:0", seeds=cluster.peers["C"].ask("address n")
    ) as node:
        node.wait_for_members(len(LANGUAGES) + 1)
        # A callback gets each event at once. A queue would merge a death with the return that
        # follows it.
        node.on_change(lambda change: ids.append(change.member), kinds=Kind.MEMBER_DEAD)
        yield ids


def test_requests_between_all_bindings(cluster):
    peers = {name: peer for name, peer in cluster.peers.items() if name not in ("C", "Rust")}
    values = [value for kind, value in VALUES.items() if kind != "1 MB"]
    values += ['json {"a":[1,null]}', "message:type.example.org/shop.Order 0801"]
    for name, responder in peers.items():
        responder.expect("echo n echo")
        request = f"request n {escape(name)} echo"
        for caller in peers.values():
            until("the handler is known", lambda: caller.ask(f"{request} int 1") == "int 1")
            for value in values:
                caller.expect(f"{request} {value}", value, once=True)


@pytest.mark.parametrize("kind", VALUES)
def test_value(cluster, kind):
    cluster.exchange("value", VALUES[kind])


@pytest.mark.parametrize("key", KEYS)
def test_key(cluster, key):
    cluster.exchange(key, "text value")


def test_consensus(cluster):
    """All agree, one disagrees, all agree on another value. Each sees it, with its own watch.

    Before the tests with `dead`, whose node is a member without a vote.
    """
    peers = cluster.peers.values()
    for peer in peers:
        peer.expect("consensus n w vote")
        peer.expect("agreed w", "none")
    for value in ("int 1", "text two"):
        for peer in peers:
            peer.expect(f"set_held n vote {value}")
        for peer in peers:
            peer.expect("wait_agreed w", value)
        for language, peer in cluster.peers.items():
            peer.expect("set n vote text no")
            for other in peers:
                other.expect("agreed w", "none")
            peer.expect(f"set n vote {value}")
            for other in peers:
                other.expect("agreed w", value)


def test_owners(cluster):
    """All rank the members alike. Before the tests with `dead`, whose node would own keys too."""
    ids, firsts = sorted(map(escape, LANGUAGES)), set()
    for peer in cluster.peers.values():
        peer.expect("wait_synced n")
    for key in KEYS + [f"job{number}" for number in range(30)]:
        ranking = cluster.peers["C"].ask(f"owners n {key} {len(ids)}").split()
        assert sorted(ranking) == ids
        for language, peer in cluster.peers.items():
            peer.expect(f"owners n {key} {len(ids)}", " ".join(ranking), once=True)
            peer.expect(f"owns n {key}", str(escape(language) == ranking[0]).lower(), once=True)
        firsts.add(ranking[0])
    assert sorted(firsts) == ids


def test_leader(cluster):
    """Each language leads in turn, and all name it."""
    former = None
    with ThreadPoolExecutor(1) as thread:
        for language, leader in cluster.peers.items():
            leader.expect("wait_synced n")
            standing = thread.submit(leader.expect, "lead n cron 0")
            if former:
                former.expect("resign n cron")
                former.expect("leads n cron", "false", once=True)
            standing.result()
            term, former = Term(leader, "n", "cron", 0), leader
            term.expect(leader, "leads n cron", "true")
            for peer in cluster.peers.values():
                peer.expect("wait_synced n")
                term.expect(peer, "leader n cron", escape(language))
    former.expect("resign n cron")
    for peer in cluster.peers.values():
        peer.expect("leader n cron", "none")


def test_shared_value_stays(cluster):
    """Each language replaces a value. The last writer leaves, and reads it in its next life."""
    for language, writer in cluster.peers.items():
        value = f"text {escape(language)}"
        writer.expect("wait_synced n")
        writer.expect(f"share n flag {value}")
        for peer in cluster.peers.values():
            peer.expect("wait_synced n")
            peer.expect("get_shared n flag", value)
    cluster.peers.pop(language).expect("close n")
    for peer in cluster.peers.values():
        peer.expect(f"member n {escape(language)}", "left")
        peer.expect("get_shared n flag", value, once=True)
    cluster.start(language)
    cluster.peers[language].expect("wait_synced n")
    cluster.peers[language].expect("get_shared n flag", value)
    for peer in cluster.peers.values():
        peer.expect(f"member n {escape(language)}", "alive")


@pytest.mark.slow
@pytest.mark.parametrize("language", LANGUAGES)
def test_stopped(cluster, dead, language):
    before = list(dead)
    cluster.peers[language].pause()
    time.sleep(STOP_SECONDS)
    cluster.peers[language].resume()
    cluster.exchange("stopped", f"text {escape(language)}")
    assert dead == before


@pytest.mark.slow
@pytest.mark.parametrize("language", LANGUAGES)
@pytest.mark.parametrize("pause", [False, True], ids=["at once", "once it is dead"])
def test_restarted(cluster, dead, language, pause):
    """A member is killed and starts again under its id. No state of its former life is left."""
    before = list(dead)
    cluster.exchange("former", VALUES["1 MB"])
    cluster.peers.pop(language).kill()
    if pause:
        until(f"{language} is dead", lambda: language in dead[len(before) :])
        cluster.exchange("meanwhile", f"text {escape(language)}")
    cluster.start(language)
    cluster.exchange("restarted", f"text {escape(language)}")
    for peer in cluster.peers.values():
        peer.expect(f"get n {escape(language)} former", "none")
    for writer in cluster.peers.keys() - {language}:
        cluster.peers[language].expect(f"get n {escape(writer)} former", VALUES["1 MB"])
    # A connection that ends with the process shows its death at once, also before the return.
    assert dead[len(before) :] in ([language] * pause, [language])


def test_killed_together(cluster, dead):
    """Half of the members are killed at once and start again under their ids."""
    before, killed = len(dead), LANGUAGES[::2]
    for language in killed:
        cluster.peers.pop(language).kill()
    until(f"{killed} are dead", lambda: sorted(dead[before:]) == sorted(killed))
    for language in killed:
        cluster.start(language)
    cluster.exchange("together", "bool true")
