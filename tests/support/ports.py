"""Ports for programs that cannot bind port 0, and the readiness probe of the example services."""

from __future__ import annotations

import contextlib
import http.client
import random
import socket

from .waiting import LIMIT_SECONDS, until_equal

# The manual's examples use the ports 4711 to 4720.
PORT_COUNT = 10


def free_ports() -> int:
    """The first of PORT_COUNT consecutive free ports, below the range that port 0 draws from."""
    while True:
        first = random.SystemRandom().randrange(20_000, 32_000, PORT_COUNT)
        with contextlib.suppress(OSError):
            for port in range(first, first + PORT_COUNT):
                for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
                    with socket.socket(type=kind) as trial:
                        trial.bind(("", port))
            return first


def readiness(port: int) -> int | None:
    """The HTTP status of a service's readiness probe, or None if it does not listen yet."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=LIMIT_SECONDS)
    try:
        connection.request("GET", "/ready")
        return connection.getresponse().status
    except ConnectionRefusedError:
        return None
    finally:
        connection.close()


def until_readiness(port: int, status: int) -> None:
    until_equal("the status of /ready", lambda: readiness(port), status)
