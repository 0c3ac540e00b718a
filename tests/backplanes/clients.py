"""WebSocket clients for the test applications."""

from __future__ import annotations

import json
import time
from collections import deque
from contextlib import ExitStack

from websockets.sync.client import connect

# Only ends a test that hangs.
TIMEOUT = 60


class Client:
    """Exchanges JSON arrays. Subclasses implement the protocols of other frameworks."""

    path = "/"

    def __init__(self, port: int) -> None:
        self.texts: deque[str] = deque()
        self._stack = ExitStack()
        url = f"ws://127.0.0.1:{port}{self.path}"
        self.socket = self._stack.enter_context(
            connect(url, proxy=None, open_timeout=TIMEOUT, close_timeout=0, max_queue=None)
        )
        self.handshake()

    def handshake(self) -> None:
        """Returns once the framework reports the client as connected."""

    def write(self, event: str, *arguments: str) -> None:
        self.socket.send(json.dumps([event, *arguments]))

    def read(self) -> bool:
        """Reads one frame into `texts`. Returns True if it acknowledges a call."""
        event, *texts = json.loads(self.socket.recv(TIMEOUT))
        self.texts.extend(texts)
        return event == "ack"

    def call(self, event: str, *arguments: str) -> None:
        self.write(event, *arguments)
        while not self.read():
            pass

    def take(self, count: int = 1) -> list[str]:
        # The server's pings would keep each read from timing out.
        deadline = time.monotonic() + TIMEOUT
        while len(self.texts) < count:
            assert time.monotonic() < deadline, f"expected {count} texts, got {list(self.texts)}"
            self.read()
        return [self.texts.popleft() for _ in range(count)]

    def take_until(self, last: str) -> list[str]:
        """Returns the texts that precede `last`."""
        return list(iter(lambda: self.take()[0], last))

    def close(self) -> None:
        self._stack.close()


class SocketIOClient(Client):
    path = "/socket.io/?EIO=4&transport=websocket"
    PING, PONG, CONNECT, EVENT, ACK = "2", "3", "40", "42", "43"

    def handshake(self) -> None:
        self.socket.recv(TIMEOUT)
        self.socket.send(self.CONNECT)
        while not self.read():
            pass

    def write(self, event: str, *arguments: str) -> None:
        self.socket.send(f"{self.EVENT}1{json.dumps([event, *arguments])}")

    def read(self) -> bool:
        frame = self.socket.recv(TIMEOUT)
        if frame == self.PING:
            self.socket.send(self.PONG)
        elif frame.startswith(self.EVENT):
            self.texts.append(json.loads(frame.lstrip("0123456789"))[1])
        return frame.startswith((self.CONNECT, self.ACK))


class SignalRClient(Client):
    path = "/chat"
    INVOCATION, COMPLETION, SEPARATOR = 1, 3, "\x1e"

    def handshake(self) -> None:
        self.send(protocol="json", version=1)
        # SignalR answers the handshake before OnConnectedAsync, but runs calls only after it.
        self.call("join", "connected")

    def send(self, **message: object) -> None:
        self.socket.send(json.dumps(message) + self.SEPARATOR)

    def write(self, event: str, *arguments: str) -> None:
        self.send(type=self.INVOCATION, invocationId="1", target=event, arguments=arguments)

    def read(self) -> bool:
        data = ""
        while not data.endswith(self.SEPARATOR):
            data += self.socket.recv(TIMEOUT, decode=True)
        messages = [json.loads(text) for text in data.split(self.SEPARATOR)[:-1]]
        for message in messages:
            assert "error" not in message
            self.texts.extend(message.get("arguments", []))
        return any(message.get("type") == self.COMPLETION for message in messages)
