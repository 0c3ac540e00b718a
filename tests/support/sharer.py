"""A member with no settings but its environment, which evaluates each input line in Python."""

from __future__ import annotations

import ast
import os
import sys
from collections.abc import Sequence

from lab import Process

from .checkout import BINDING

PROGRAM = """
import os, signal, sys
import cluster_gossip

def values():
    return {entry.key: entry.value for entry in node.shared_entries()}

def share_and_die(key, value):
    node.share(key, value)
    os.kill(os.getpid(), signal.SIGKILL)

def attempt(code):
    try:
        print(repr(eval(code)), flush=True)
    except Exception as error:
        print(repr(f"{type(error).__name__}: {error}"), flush=True)

attempt("globals().update(node=cluster_gossip.join('shop'))")
for line in sys.stdin:
    attempt(line)
if "node" in globals():
    node.close()
"""


class Sharer(Process):
    """`settings` become `CLUSTER_GOSSIP_*` variables, and `variables` are passed as they are."""

    def __init__(
        self, prefix: Sequence[str] = (), variables: dict[str, str] | None = None, **settings: str
    ) -> None:
        environment = {**os.environ, "PYTHONPATH": BINDING, **(variables or {})}
        environment.update({f"CLUSTER_GOSSIP_{n.upper()}": value for n, value in settings.items()})
        super().__init__([*prefix, sys.executable, "-c", PROGRAM], "sharer", env=environment)

    def failure(self) -> object:
        """Waits for `join`, and returns its error."""
        return ast.literal_eval(self.read_line())

    def joined(self) -> Sharer:
        failure = self.failure()
        assert failure is None, failure
        return self

    def ask(self, code: str) -> object:
        return ast.literal_eval(self.request(code))
