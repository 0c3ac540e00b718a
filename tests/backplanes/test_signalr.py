"""SignalR's own features. Most cases are in signalr_cases.mjs, which uses the official client."""

from __future__ import annotations

import json
import socket
import subprocess
from pathlib import Path

import pytest
from adapters import NODE
from clients import TIMEOUT
from harness import Service
from support.waiting import until

pytestmark = pytest.mark.parametrize("service", ["signalr"], indirect=True)


def test_official_client(service: Service) -> None:
    workers = [service.run("serve", suspicion_stalled="1h") for _ in range(3)]
    servers = json.dumps([{"port": worker.port, "pid": worker.process.pid} for worker in workers])
    cases = Path(__file__).with_name("signalr_cases.mjs")
    subprocess.run([*NODE, cases, servers], check=True, timeout=3 * TIMEOUT)


def test_missing_cluster_name_fails_the_start(service: Service) -> None:
    done = subprocess.run(
        [*service.adapter.command, "serve"], capture_output=True, check=False, timeout=TIMEOUT
    )
    assert done.returncode != 0
    assert b"needs a cluster name" in done.stderr


def test_client_that_stops_reading_is_closed_and_blocks_nobody(service: Service) -> None:
    first, second = service.start(2)
    sender, reader = service.connect(first), service.connect(second)
    stuck = service.enter_context(socket.create_connection(("127.0.0.1", second.port), TIMEOUT))
    stuck.sendall(
        b"GET /chat HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
        b"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n"
    )
    assert b" 101 " in stuck.recv(4096)
    handshake = b'{"protocol":"json","version":1}\x1e'
    stuck.sendall(bytes([0x81, 0x80 | len(handshake), 0, 0, 0, 0]) + handshake)
    assert b"{}" in stuck.recv(4096)
    for number in range(50):
        text = str(number).ljust(1_000_000)
        sender.call("say", "all", text)
        assert reader.take() == [text]
    until("the client is closed", lambda: "reads too slowly" in second.log())
