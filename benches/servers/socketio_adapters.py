#!/usr/bin/env python3
"""Compares the Socket.IO adapter with @socket.io/redis-adapter. See README.md for the method."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import ExitStack

from backplanes import GAP_MS, Figures, compare, cost, spawn, start_backend
from systems import HERE, ROOT

NODE = [str(ROOT / "tools/with-node.sh"), "node"]


def measure(system: str, workers: int, messages: int) -> Iterator[tuple[str, Figures]]:
    with ExitStack() as stack:
        pids, arguments = start_backend(system, stack)
        command = [*NODE, str(HERE / "socketio_server.mjs"), *arguments]
        servers = [spawn(f"server {number}", command, stack) for number in range(workers)]
        pids += [server.pid for server in servers]
        ports = [server.read_line() for server in servers]
        clients = spawn("clients", [*NODE, str(HERE / "socketio_clients.mjs"), *ports], stack)
        clients.read_line()

        def run(workload: str, count: int, size: int = 100, gap_ms: int = 0) -> Figures:
            return cost(pids, count, lambda: clients.call(workload, count, size, gap_ms)[0])

        # Warms up the JIT compiler, and lets the traffic of the cluster's startup end.
        few = messages // 10
        run("burst", 5 * messages)
        run("latency", messages)
        run("fetch", few)
        time.sleep(1)
        yield "Burst, 100 B", run("burst", messages)
        yield "Burst, 4,000 B", run("burst", messages, size=4000)
        yield f"Every {GAP_MS} ms, 100 B", run("latency", few, gap_ms=GAP_MS)
        yield "`fetchSockets`", run("fetch", few)


if __name__ == "__main__":
    compare("Socket.IO", 6, measure)
