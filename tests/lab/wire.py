"""A switch in this process that loses, delays and corrupts frames. Not every kernel has netem."""

from __future__ import annotations

import heapq
import itertools
import os
import random
import select
import socket
import subprocess
import sys
import threading
import time

from support.waiting import LIMIT_SECONDS

from .features import require
from .namespace import Namespace

# A TAP device belongs to the namespace that opens it, and only root can move a thread there. So a
# process in the namespace creates eth0 (TUNSETIFF with IFF_TAP | IFF_NO_PI), and passes it back.
OPEN_TAP = """
import fcntl, os, socket, struct
tap = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
fcntl.ioctl(tap, 0x400454CA, struct.pack("16sH22x", b"eth0", 0x1002))
socket.send_fds(socket.socket(fileno=0), [b"."], [tap])
"""
# The lengths of the Ethernet, IPv4 and UDP headers.
UDP_PAYLOAD = 14 + 20 + 8
# How long an idle wire takes to notice its end.
IDLE_SECONDS = 0.2


class Wire:
    """Pass it to a `Network`. Its faults can change at any time, and apply to all hosts."""

    def __init__(self, seed: int = 1) -> None:
        require("tun")
        # The shares of frames that are lost, and that get a flipped bit.
        self.loss = self.flips = 0.0
        # Each frame is delayed by `delay` seconds, plus a random time of up to `jitter` seconds.
        self.delay = self.jitter = 0.0
        # Longer frames are lost.
        self.largest = 65536
        self.passed = self.lost = self.flipped = 0
        self._random = random.Random(seed)
        self._ports: list[int] = []
        self._port_by_mac: dict[bytes, int] = {}
        self._poll = select.epoll()
        # A heap of due time, arrival number, port and frame.
        self._delayed: list[tuple[float, int, int, bytes]] = []
        self._arrivals = itertools.count()
        self._is_closed = False
        self._thread = threading.Thread(target=self._run, daemon=True)

    def __enter__(self) -> None:
        self._thread.start()

    def __exit__(self, *_: object) -> None:
        self._is_closed = True
        self._thread.join()
        self._poll.close()
        for port in self._ports:
            os.close(port)

    def plug(self, namespace: Namespace) -> None:
        """Creates the interface eth0 in a namespace, and connects it to this switch."""
        ours, theirs = socket.socketpair()
        with ours, theirs:
            command = [*namespace.prefix, sys.executable, "-IS", "-c", OPEN_TAP]
            subprocess.run(command, stdin=theirs.fileno(), timeout=LIMIT_SECONDS, check=True)
            (port,) = socket.recv_fds(ours, 1, 1)[1]
        self._ports.append(port)
        self._poll.register(port, select.EPOLLIN)

    def _run(self) -> None:
        while not self._is_closed:
            now = time.monotonic()
            while self._delayed and self._delayed[0][0] <= now:
                _, _, port, frame = heapq.heappop(self._delayed)
                try:
                    os.write(port, frame)
                except OSError:
                    self.lost += 1
            seconds = self._delayed[0][0] - now if self._delayed else IDLE_SECONDS
            for port, _ in self._poll.poll(min(seconds, IDLE_SECONDS)):
                try:
                    frame = os.read(port, 65536)
                except OSError:
                    continue
                self._forward(port, frame)

    def _forward(self, source: int, frame: bytes) -> None:
        self._port_by_mac[frame[6:12]] = source
        if len(frame) > self.largest or self._random.random() < self.loss:
            self.lost += 1
            return
        self.passed += 1
        if self._random.random() < self.flips and _is_udp(frame):
            frame = self._flip_bit(frame)
        known = self._port_by_mac.get(frame[:6])
        for port in [known] if known else [port for port in self._ports if port != source]:
            due = time.monotonic() + self.delay + self._random.uniform(0, self.jitter)
            heapq.heappush(self._delayed, (due, next(self._arrivals), port, frame))

    def _flip_bit(self, frame: bytes) -> bytes:
        """Also removes the optional UDP checksum (RFC 768), so that the receiver accepts it."""
        self.flipped += 1
        changed = bytearray(frame)
        changed[UDP_PAYLOAD - 2 : UDP_PAYLOAD] = b"\0\0"
        bit = self._random.randrange(UDP_PAYLOAD * 8, len(frame) * 8)
        changed[bit // 8] ^= 1 << bit % 8
        return bytes(changed)


def _is_udp(frame: bytes) -> bool:
    """Whether this is a whole UDP datagram with a payload, in IPv4 without options."""
    if len(frame) <= UDP_PAYLOAD or frame[12:15] != b"\x08\x00\x45":
        return False
    is_fragment = frame[20] & 0x3F or frame[21]
    return not is_fragment and frame[23] == socket.IPPROTO_UDP
