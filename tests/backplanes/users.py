"""A client that reads in the background, so that a scenario can follow many clients at once."""

from __future__ import annotations

import queue
import threading
import time
from collections import defaultdict

from clients import TIMEOUT, Client
from websockets.exceptions import ConnectionClosed


class CallError(Exception):
    """The server has answered a call with an error, or has closed the connection."""


class User:
    def __init__(self, client: Client) -> None:
        self._client = client
        self._answers: queue.SimpleQueue[Exception | None] = queue.SimpleQueue()
        # The arrival times of each text, by its first word. The rest of a text is padding.
        self._arrivals: dict[str, list[float]] = defaultdict(list)
        self._latest = ""
        threading.Thread(target=self._read, daemon=True).start()

    def call(self, event: str, *arguments: str | int) -> None:
        try:
            self._client.write(event, *arguments)
        except ConnectionClosed as error:
            raise CallError(event) from error
        # A call can stall for as long as a fault lasts.
        if failure := self._answers.get(timeout=2 * TIMEOUT):
            raise CallError(event) from failure

    def ask(self, event: str) -> str:
        """Returns the text that a call says to its caller. Nobody else may be sending."""
        self._latest = ""
        self.call(event)
        deadline = time.monotonic() + TIMEOUT
        while not self._latest:
            assert time.monotonic() < deadline, f"no answer to {event}"
            time.sleep(0.005)
        return self._latest

    def arrivals(self, word: str) -> list[float]:
        return self._arrivals.get(word, [])

    def heard(self, word: str) -> int:
        return len(self.arrivals(word))

    def close(self) -> None:
        self._client.close()

    def _read(self) -> None:
        while True:
            try:
                is_answer = self._client.read()
            except TimeoutError:
                continue
            except AssertionError as error:
                # SignalRClient rejects a completion with an error.
                self._answers.put(error)
                continue
            except ConnectionClosed as error:
                self._answers.put(error)
                return
            while self._client.texts:
                word = str(self._client.texts.popleft()).partition(" ")[0]
                self._arrivals[word].append(time.monotonic())
                if word != "gap":
                    self._latest = word
            if is_answer:
                self._answers.put(None)
