"""A proxy that accepts every TCP connection that nftables redirects to it (README.md).

Each line of its input names what it does with the connections that follow. It answers each line.
"""

import contextlib
import socket
import struct
import sys
import threading
import time

PORT = 15001
# Marks its own connections, so that they are not redirected.
MARK = 7
SO_ORIGINAL_DST = 80
# Bytes of each connection that `stall` passes on: a greeting, but no whole message.
STALL_BYTES = 2000
SLOW_BYTES_PER_SECOND = 25_000
# As long as Envoy waits for the destination.
CONNECT_SECONDS = 10


def copy(source: socket.socket, sink: socket.socket, mode: str) -> None:
    """Passes bytes on until the source ends."""
    passed = 0
    with contextlib.suppress(OSError):
        while data := source.recv(2000):
            if mode != "stall" or passed < STALL_BYTES:
                sink.sendall(data)
            passed += len(data)
            if mode == "slow":
                time.sleep(len(data) / SLOW_BYTES_PER_SECOND)
        sink.shutdown(socket.SHUT_WR)


def forward(client: socket.socket, mode: str) -> None:
    """Connects to where the client wanted to, and passes bytes in both directions."""
    original = client.getsockopt(socket.SOL_IP, SO_ORIGINAL_DST, 16)
    with socket.socket() as server:
        server.setsockopt(socket.SOL_SOCKET, socket.SO_MARK, MARK)
        server.settimeout(CONNECT_SECONDS)
        server.connect((socket.inet_ntoa(original[4:8]), int.from_bytes(original[2:4], "big")))
        server.settimeout(None)
        there = threading.Thread(target=copy, args=(client, server, mode))
        there.start()
        copy(server, client, "forward")
        there.join()


def serve(client: socket.socket, mode: str) -> None:
    with client, contextlib.suppress(OSError):
        if mode in ("forward", "stall", "slow"):
            forward(client, mode)
        elif mode == "drop":
            while client.recv(1 << 20):
                pass
        elif mode == "deaf":
            time.sleep(60)
        elif mode == "reset":
            client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        else:
            client.recv(1 << 24)
            if mode == "http":
                client.sendall(b"HTTP/1.1 400 Bad Request\r\nconnection: close\r\n\r\n")


def main() -> None:
    listener = socket.create_server(("0.0.0.0", PORT))
    # A large buffer hides a slow destination from the sender.
    listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 20)
    modes = ["close"]

    def accept() -> None:
        while True:
            client = listener.accept()[0]
            threading.Thread(target=serve, args=(client, modes[-1]), daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()
    for line in sys.stdin:
        modes.append(line.strip())
        print(flush=True)


if __name__ == "__main__":
    main()
