"""The process of a life (life.py), as the test controls it."""

from __future__ import annotations

import json
import sys
from pathlib import Path
from typing import Any

import support.checkout  # noqa: F401 (lets life.py find the binding)
from lab import Network, Process
from support.waiting import LIMIT_SECONDS


class LifeProcess(Process):
    """Starts at once, but opens its node only on command, so that a restart can be quick."""

    def __init__(self, network: Network, host: int, number: int, folder: Path) -> None:
        self.id, self.host, self.number = "", host, number
        self.file = folder / f"{number}.jsonl"
        self.file.touch()
        command = [sys.executable, Path(__file__).with_name("life.py"), str(number), self.file]
        super().__init__([*network.within(host), *command], f"life {number}")
        network.adopt(host, self)

    def ask(self, name: str, *arguments: Any, then_stop: bool = False) -> Any:
        """With `then_stop` the process pauses itself, which is sooner than a signal from here."""
        command = {"name": name, "arguments": arguments, "then_stop": then_stop}
        # A command may itself wait for the limit, and twice.
        answer = json.loads(self.request(json.dumps(command), 3 * LIMIT_SECONDS))
        if then_stop:
            self.wait_paused()
        return answer

    def records(self) -> list[dict[str, Any]]:
        # A kill may tear the last line.
        return [json.loads(line) for line in self.file.read_text().split("\n")[:-1]]
