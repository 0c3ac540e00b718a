"""The Python side of run.py, which describes the arguments."""

from __future__ import annotations

import sys
import threading
import time
import timeit
from collections.abc import Callable

from cluster_gossip import Change, Kind, Node

VALUE = bytes(64)


def delays(node: Node, count: int) -> list[int]:
    found: list[int] = []
    done = threading.Event()

    def note(change: Change) -> None:
        found.append(time.monotonic_ns() - change.as_type(int))
        if len(found) == count:
            done.set()

    node.on_change(note, key="sent")
    done.wait()
    return found[:count]


def costs(node: Node, count: int) -> list[float]:
    def best(work: Callable[[], None]) -> float:
        return min(timeit.repeat(work, number=1, repeat=20)) * 1e9 / count

    def write() -> None:
        for _ in range(count):
            node.set("bench", VALUE)

    def read() -> None:
        done, last = threading.Event(), Kind.INITIAL_DONE
        subscription = node.on_change(
            lambda change: done.set() if change.kind is last else None,
            prefix="event:",
            initial=True,
        )
        done.wait()
        subscription.unsubscribe()

    set_ns = best(write)
    for number in range(count):
        node.set(f"event:{number}", VALUE)
    return [set_ns, best(read)]


if __name__ == "__main__":
    with Node(bind="127.0.0.1:0", seeds=sys.argv[1]) as member:
        print((delays if sys.argv[1] else costs)(member, int(sys.argv[2])))
