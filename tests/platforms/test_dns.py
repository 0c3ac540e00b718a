"""SRV seeds from a real Consul and CoreDNS. Needs the private network of run.sh."""

from __future__ import annotations

import contextlib
import json
import os
import select
import socket
from collections.abc import Callable
from pathlib import Path

import pytest
from support.waiting import until

from target import CLI, IS_WINE, ROOT, command, running

pytestmark = pytest.mark.skipif("TEST_NAMESPACE" not in os.environ, reason="use run.sh")
SERVERS = ROOT / "build/dns/bin"


def consul(folder: Path, ports: list[int]) -> list[str]:
    config = {
        "services": [{"id": str(port), "name": "shop", "port": port} for port in ports],
        "ports": {"dns": 53},
        "disable_update_check": True,
        "log_level": "err",
        # The system's resolver retries over TCP only if the response is marked as truncated.
        "dns_config": {"enable_truncate": IS_WINE},
    }
    (folder / "consul.json").write_text(json.dumps(config))
    return [str(SERVERS / "consul"), "agent", "-dev", "-node=host", f"-config-dir={folder}"]


def coredns(folder: Path, ports: list[int]) -> list[str]:
    zone = ["@ 5 IN SOA ns admin 1 5 5 5 5"]
    for port in ports:
        zone += [f"shop.service 5 IN SRV 0 0 {port} pod-{port}", f"pod-{port} 5 IN A 127.0.0.1"]
    (folder / "zone").write_text("\n".join(zone) + "\n")
    (folder / "Corefile").write_text(f"consul {{\nbind 127.0.0.1\nfile {folder}/zone\n}}\n")
    return [str(SERVERS / "coredns"), "-conf", str(folder / "Corefile")]


def record_count() -> int:
    """The number of SRV records that the server has so far, according to a query over TCP."""
    query = b"\0\1\1\0\0\1\0\0\0\0\0\0\4shop\7service\6consul\0\0\x21\0\1"
    with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", 53), 5) as server:
        server.sendall(len(query).to_bytes(2, "big") + query)
        return int.from_bytes(server.recv(10)[8:], "big")
    return 0


@pytest.mark.parametrize("count", [10, 40])
@pytest.mark.parametrize("server", [consul, coredns])
def test_one_lookup_finds_every_target(
    server: Callable[[Path, list[int]], list[str]], count: int, tmp_path: Path
) -> None:
    with contextlib.ExitStack() as stack:
        seeds = [stack.enter_context(socket.socket(type=socket.SOCK_DGRAM)) for _ in range(count)]
        for seed in seeds:
            seed.bind(("127.0.0.1", 0))
        dns = stack.enter_context(running(server(tmp_path, [s.getsockname()[1] for s in seeds])))
        until("all services are registered", lambda: record_count() == count)
        options = ["-c", "shop", "-a", "dnssrv+shop.service.consul", "-o", "bind=127.0.0.1:0"]
        stack.enter_context(running(command(CLI, *options, "-o", "join_retry_max=1s", "agent")))

        def contacted() -> int:
            return len(select.select(seeds, [], [], 0)[0])

        until("the first seed is contacted", contacted)
        # Consul shuffles its records, so further lookups would hide an incomplete response.
        dns.kill()
        until("all seeds are contacted", lambda: contacted() == count)
