"""Each fault of the lab drops the packets that it should, and no others."""

from __future__ import annotations

import itertools
import os
import signal
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest
from support.waiting import until, until_equal

from lab import Network, Process, Wire, require

# For each line "TEXT ADDRESS...", sends TEXT to these addresses, and prints all that has arrived.
MESSENGER = """
import contextlib, socket, sys
udp, received = socket.socket(type=socket.SOCK_DGRAM), set()
udp.bind(("", 4711))
udp.setblocking(False)
for line in sys.stdin:
    text, *addresses = line.split()
    for address in addresses:
        with contextlib.suppress(OSError):
            udp.sendto(text.encode(), (address, 4711))
    with contextlib.suppress(OSError):
        while True:
            received.add(udp.recv(99).decode())
    print(*received, flush=True)
"""
# A path is written as its sender and its receiver.
ALL_PATHS = {"12", "13", "21", "23", "31", "32"}
WITHOUT_FIRST = {"23", "32"}
ENVIRONMENT = {**os.environ, "PYTHONPATH": str(Path(__file__).resolve().parents[1])}


class Messengers:
    def __init__(self, network: Network) -> None:
        self.network, self.rounds = network, itertools.count()
        command = [sys.executable, "-IS", "-c", MESSENGER]
        self.processes = {host: network.start(host, command) for host in network.hosts}

    def expect(self, paths: set[str]) -> None:
        """Sends on all paths until exactly these have delivered a datagram."""
        mark = f"{next(self.rounds)}:"

        def delivering() -> set[str]:
            found = set()
            for host, process in self.processes.items():
                others = map(self.network.address, self.network.others([host]))
                texts = process.request(f"{mark}{host} {' '.join(others)}").split()
                found |= {f"{text[len(mark) :]}{host}" for text in texts if text.startswith(mark)}
            return found

        # The repetitions give a datagram on a wrong path the time to arrive.
        for _ in range(5):
            until_equal("the set of working paths", delivering, paths)


FAULTS: dict[str, tuple[Callable[[Network], None], Callable[[Network], None], set[str]]] = {
    "partition": (lambda it: it.partition([1, 2]), Network.heal, {"12", "21"}),
    "cut": (lambda it: it.cut([1]), Network.heal, WITHOUT_FIRST),
    "block": (lambda it: it.block([1], [2]), Network.heal, ALL_PATHS - {"12"}),
    "block_to": (
        lambda it: it.block_to(1, "udp dport 4711"),
        Network.heal,
        ALL_PATHS - {"21", "31"},
    ),
    "disconnect": (lambda it: it.disconnect(1), lambda it: it.reconnect(1), WITHOUT_FIRST),
    "unplug": (lambda it: it.unplug(1), lambda it: it.plug(1), WITHOUT_FIRST),
}


@pytest.mark.parametrize("name", FAULTS)
def test_fault_blocks_its_paths_until_repaired(name: str) -> None:
    if name.startswith(("cut", "block")):
        require("nft")
    cause, repair, paths = FAULTS[name]
    with Network(3) as network:
        messengers = Messengers(network)
        messengers.expect(ALL_PATHS)
        cause(network)
        messengers.expect(paths)
        repair(network)
        messengers.expect(ALL_PATHS)


def test_wire_forwards_and_loses_frames() -> None:
    wire = Wire()
    with Network(3, wire=wire) as network:
        messengers = Messengers(network)
        wire.delay = 0.01
        messengers.expect(ALL_PATHS)
        wire.loss = 1
        messengers.expect(set())
        until("the losses are counted", lambda: wire.lost)


def test_networks_with_the_same_addresses_are_independent() -> None:
    with Network(3) as first, Network(3) as second:
        partitioned, whole = Messengers(first), Messengers(second)
        first.partition([1])
        whole.expect(ALL_PATHS)
        partitioned.expect(WITHOUT_FIRST)


def test_power_off_kills_only_the_processes_of_its_host() -> None:
    with Network(2) as network:
        lost, kept = (network.start(host, ["cat"]) for host in network.hosts)
        network.power_off(1)
        assert lost.returncode == -signal.SIGKILL
        assert kept.request("alive") == "alive"


def test_killed_test_leaves_no_process_behind() -> None:
    require("bridge")
    script = """
import lab, time
with lab.Network(1) as network:
    network.start(1, ["sh", "-c", "echo started; exec sleep 600"], stdout=None)
    time.sleep(600)
"""
    with Process([sys.executable, "-c", script], env=ENVIRONMENT) as test:
        assert test.read_line() == "started"
        test.kill()
        # The output ends only when the sleeping process, which shares it, has ended too.
        with pytest.raises(AssertionError, match="has ended"):
            test.read_line()


def test_missing_namespaces_skip_a_test_with_the_reason(tmp_path: Path) -> None:
    require("bridge")
    (tmp_path / "unshare").write_text("#!/bin/sh\necho Operation not permitted >&2\nexit 1\n")
    (tmp_path / "unshare").chmod(0o755)
    (tmp_path / "test_it.py").write_text("import lab\ndef test_it(): lab.Network(1)\n")
    environment = {**ENVIRONMENT, "PATH": f"{tmp_path}:{os.environ['PATH']}"}
    command = [sys.executable, "-m", "pytest", "-q", "-rs"]
    output = subprocess.check_output(command, cwd=tmp_path, env=environment, text=True, timeout=60)
    assert "cannot create a network namespace: Operation not permitted" in output
    assert "1 skipped" in output
