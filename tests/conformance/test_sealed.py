"""Sealed clusters of real processes: what an eavesdropper sees, and how all change their keys."""

import base64
import contextlib
import hashlib
import os
import socket
import struct
import subprocess
import sys
import threading
import time

import pytest

from driver import LANGUAGES, Peer, escape
from support.waiting import until
from cluster_gossip import new_key

ETH_P_ALL = 3
ETHERNET, TCP, UDP = 14, 6, 17
UDP_HEAD = 8
# Longer than the interval of the engine's timers, by which it notices that it was stopped.
STOP_SECONDS = 3
# Too many bytes for a datagram.
LARGE = 100_000
# The loopback device shows each packet as it leaves and as it arrives.
PACKET_OUTGOING = 4

needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="capturing packets needs root")


class Capture(threading.Thread):
    """The packets from and to a port at the loopback device, until the `with` block ends."""

    def __init__(self, port):
        super().__init__()
        self.port, self.ended = port, threading.Event()
        self.packets = []
        self.socket = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ALL))
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 32 << 20)
        self.socket.bind(("lo", 0))
        self.socket.settimeout(0.1)

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.ended.set()
        self.join()
        self.socket.close()

    def run(self):
        while True:
            # Only drains the buffer, because other programs may never let the device go quiet.
            if self.ended.is_set():
                self.socket.setblocking(False)
            try:
                packet, (_, _, kind, *_) = self.socket.recvfrom(1 << 17)
            except (TimeoutError, BlockingIOError):
                if self.ended.is_set():
                    return
                continue
            packet = packet[ETHERNET:]
            head = (packet[0] & 15) * 4
            if kind != PACKET_OUTGOING and packet[0] >> 4 == 4 and packet[9] in (TCP, UDP):
                if self.port in struct.unpack("!HH", packet[head : head + 4]):
                    self.packets.append((packet[9], packet[head:]))

    def datagrams(self):
        return [packet[UDP_HEAD:] for protocol, packet in self.packets if protocol == UDP]


def port(peer, node):
    return int(peer.ask(f"address {node}").rpartition(":")[2])


def eavesdrop(settings):
    """Lets two members work with secrets, and returns what passes between them, by protocol."""
    with Peer("C") as first, Peer("Python") as second:
        common = f"cluster=tapped bind=127.0.0.1:0 tags=zone=secret-tag {settings}".strip()
        first.expect(f"open a id=secret-id-a {common}")
        address = first.ask("address a")
        with Capture(port(first, "a")) as capture:
            second.expect(f"open b id=secret-id-b {common} seeds={address}")
            second.expect("wait_members b 2")
            second.expect("set b secret-key text secret-value")
            first.expect("get a secret-id-b secret-key", f"text {escape('secret-value')}")
            # Too large for a datagram. Its stream leads to the port that is watched.
            large = (b"secret-large" + os.urandom(LARGE)).hex()
            second.expect(f"set b large bytes {large}")
            first.expect("get a secret-id-b large", f"bytes {large}")
            second.expect("close b")
        first.expect("close a")
    return [
        b"".join(packet for kind, packet in capture.packets if kind == protocol)
        for protocol in (UDP, TCP)
    ]


@needs_root
def test_capture_shows_no_secret():
    secrets = [b"secret-id", b"secret-tag", b"secret-key", b"secret-value", b"secret-large"]
    plain, sealed = eavesdrop(""), eavesdrop(f"keys={new_key()} seal=require")
    assert all(secret in b"".join(plain) for secret in secrets)
    # The large value was captured in both runs.
    assert secrets[-1] in plain[1]
    assert len(sealed[1]) > LARGE and len(sealed[0]) > 1000
    assert not any(secret in b"".join(sealed) for secret in secrets)


def seals(capture):
    """Sender, salt and number of each sealed datagram, from its readable head."""
    heads = [struct.unpack("<QQQI", datagram[8:36]) for datagram in capture.datagrams()]
    found = [(sender, salt, number) for sender, _, salt, number in heads]
    assert len(found) > 20
    assert len(set(found)) == len(found), "a number was used twice"
    return found


@needs_root
def test_no_number_is_sealed_twice_by_stopped_or_restarted_process():
    common = f"cluster=stopped bind=127.0.0.1:0 keys={new_key()} seal=require"
    with Peer("C") as first:
        first.expect(f"open a id=a {common}")
        seeds = f"seeds={first.ask('address a')}"
        with Capture(port(first, "a")) as capture:
            for life in range(3):
                with Peer("Python") as second:
                    second.expect(f"open b id=b {common} {seeds}")
                    second.expect("wait_members b 2")
                    second.pause()
                    time.sleep(STOP_SECONDS)
                    second.resume()
                    second.expect(f"set b life int {life}")
                    first.expect("get a b life", f"int {life}")
                    second.kill()
        first.expect("close a")
    # The process that was not stopped has one salt, the others have one before and one after.
    assert len({salt for _, salt, _ in seals(capture)}) >= 1 + 3 * 2


FORKS = """
import os, sys
from cluster_gossip import Node

def member(name):
    node = Node(id=name, **dict(setting.split("=", 1) for setting in sys.argv[1:]))
    node.wait_for_members(2, timeout=60)
    return node

node = member("parent")
child = os.fork()
if not child:
    node = member("child")
for number in range(20):
    node.set("k", number)
sys.stdin.read()
if child:
    sys.exit(os.waitpid(child, 0)[1])
"""


@needs_root
def test_no_number_is_sealed_twice_by_forked_process():
    common = f"cluster=forked bind=127.0.0.1:0 keys={new_key()} seal=require"
    with Peer("C") as first:
        first.expect(f"open a id=a {common}")
        settings = [*common.split(), f"seeds={first.ask('address a')}"]
        program = [sys.executable, "-c", FORKS, *settings]
        with Capture(port(first, "a")) as capture:
            with subprocess.Popen(program, stdin=subprocess.PIPE) as process:
                for member in ["parent", "child"]:
                    first.expect(f"get a {member} k", "int 19")
            assert process.returncode == 0
        first.expect("close a")
    assert len({sender for sender, _, _ in seals(capture)}) == 3


def key_id(key):
    return hashlib.sha256(base64.b64decode(key)).digest()[0]


def test_all_languages_seal_a_cluster_and_replace_its_key():
    """Each step is refused until the other members are ready, and no member is lost."""
    # One of 256 keys has the id of another one, and is refused.
    keys = {key_id(key): key for key in (new_key() for _ in range(20))}
    first, second, third = list(keys.values())[:3]
    with contextlib.ExitStack() as stack:
        peers = {language: stack.enter_context(Peer(language)) for language in LANGUAGES}
        seeds = ""
        for language, peer in peers.items():
            peer.expect(f"open n id={escape(language)} cluster=rolled bind=127.0.0.1:0{seeds}")
            seeds = seeds or f" seeds={peer.ask('address n')}"
        for peer in peers.values():
            peer.expect(f"wait_members n {len(peers)}")
        steps = [
            f"keys {first}",
            "seal accept",
            "seal require",
            f"keys {first},{second}",
            f"keys {second},{first}",
            f"keys {second}",
        ]
        for number, step in enumerate(steps):
            for language, peer in peers.items():
                change = f"reconfigure n {step}"
                until(f"{language} may {step[:12]}", lambda: peer.ask(change) == "ok")
            for writer in peers.values():
                writer.expect(f"set n step int {number}")
            for reader in peers.values():
                for writer in peers:
                    reader.expect(f"get n {escape(writer)} step", f"int {number}")
        # A member with the old key alone keeps the others from removing it, unless they force it.
        lost = stack.enter_context(Peer("C"))
        former = f"keys={second} seal=require"
        lost.expect(f"open n id=lost cluster=rolled bind=127.0.0.1:0 {former}{seeds}")
        for peer in peers.values():
            peer.expect(f"wait_members n {len(peers) + 1}")
            peer.expect(f"reconfigure n keys {third},{second}")
        for peer in peers.values():
            assert peer.ask(f"reconfigure n keys {third}") != "ok"
        for peer in peers.values():
            peer.expect("reconfigure n seal_force on")
            peer.expect(f"reconfigure n keys {third}")
        for writer in peers.values():
            writer.expect("set n step text forced")
        for reader in peers.values():
            for writer in peers:
                reader.expect(f"get n {escape(writer)} step", "text forced")
        for peer in [*peers.values(), lost]:
            peer.expect("close n")
