"""Each call that waits, under gevent or eventlet: greenlets.py PACKAGE ORDER

Only another greenlet can end each wait, so a call that blocks the thread never returns. ORDER says
what happens before the patch: `nothing`, the `import` of the binding, or a `callback`.
"""

from __future__ import annotations

import importlib
import os
import signal
import sys
import threading
import time
from collections.abc import Callable
from typing import Any

from support.waiting import until

PACKAGE, ORDER = sys.argv[1:]
LOCAL: dict[str, Any] = {"cluster": f"greenlets-{os.getpid()}", "bind": "127.0.0.1:0"}
if ORDER != "nothing":
    binding = importlib.import_module("cluster_gossip")
    if ORDER == "callback":
        binding.Node(**LOCAL).log_to()
green = importlib.import_module(PACKAGE)
if PACKAGE == "gevent":
    importlib.import_module("gevent.monkey").patch_all()
else:
    green.monkey_patch()
cg = importlib.import_module("cluster_gossip")


def ended_by(action: Callable[[], object], wait: Callable[[], Any]) -> Any:
    """Waits, while another greenlet acts after it has had many turns."""

    def act() -> None:
        for _ in range(10):
            time.sleep(0.001)
        action()

    green.spawn(act)
    return wait()


def callbacks(node: Any) -> None:
    seen: list[object] = []
    node.log_to()
    node.on_change(lambda change: seen.append("change"), key="called")
    node.view("called", added=lambda change: seen.append("view"))
    node.on_fold("called", len, seen.append)
    node.set("called", 1)
    until("the callbacks have run", lambda: {"change", "view", 1} <= set(seen))
    with node.consensus("part", part=lambda entry: entry.raw) as agreed:
        ended_by(lambda: node.set("part", 1), agreed.wait)
    other = cg.Node(**LOCAL)
    other.on_change(lambda change: seen.append(other.close()))
    other.set("key", 1)
    until("the callback has closed its node", lambda: None in seen)


def iterators(node: Any) -> None:
    with node.changes(key="key") as changes:
        assert ended_by(lambda: node.set("key", 1), changes.__next__).value == 1
        assert ended_by(lambda: node.set("key", 2), changes.take)[0].value == 2
        assert changes.take(0.02) == []
        assert ended_by(changes.close, lambda: list(changes)) == []
    with node.follow("journal") as journal:
        next(journal)
        assert ended_by(lambda: node.append("journal", 3), journal.__next__).value == 3
    with node.merged_changes("sum", cg.Merge.SUM) as sums:
        ended_by(lambda: node.set("sum", 4), lambda: any(one.value == 4 for one in sums))


def flood(node: Any) -> None:
    """A reader that always finds a change lets others run."""
    with node.changes(key="flood") as changes:
        node.set("flood", 0)
        ended_by(changes.close, lambda: [node.set("flood", one.value + 1) for one in changes])


def waits(node: Any) -> None:
    others: list[Any] = []

    def join(**settings: Any) -> None:
        others.append(cg.Node(**LOCAL, seeds=node.address, **settings))

    ended_by(join, lambda: node.wait_for_members(2))
    until("both members are in the topology", lambda: len(node.topology().members) == 2)
    topology = node.topology()
    ended_by(join, lambda: node.wait_topology(topology))
    ended_by(join, lambda: node.set_and_wait("held", 1, 4))
    # Its seed has no address.
    late = cg.Node(**LOCAL, seeds="file+/nowhere")
    ended_by(lambda: late.reconfigure(seeds=node.address), late.wait_synced)
    late.close()
    # Nobody acknowledges, so the call takes its whole time.
    for other in others:
        other.kill()
    turns: list[int] = []
    ended_by(lambda: turns.append(1), node.leave)
    assert turns


def backlog() -> None:
    """A close waits for another greenlet's loop, but not for its own or for one that has ended."""
    node = cg.Node(**{**LOCAL, "cluster": f"backlog-{os.getpid()}"}, leave_timeout="10m")
    handled: list[object] = []

    def read(listener: Any, count: int) -> None:
        for number, _ in enumerate(listener, 1):
            time.sleep(0.001)
            handled.append(node.send("done", number))
            if number == count:
                break

    node.wait_synced()
    endless, ending, own = (node.listen("jobs") for _ in range(3))
    for number in range(20):
        node.send("jobs", number)
    green.spawn(read, endless, 0)
    green.spawn(read, ending, 5)
    read(own, 1)
    node.close()
    assert len(handled) == 20 + 5 + 1


def signals() -> None:
    """A handler may run in the event loop, or in the greenlet of the callbacks."""
    node = cg.Node(**LOCAL)
    signal.signal(signal.SIGALRM, lambda *_: node.close())
    signal.setitimer(signal.ITIMER_REAL, 0.05)
    time.sleep(0.1)
    until("the node is closed", lambda: node.closed)
    if ORDER != "callback":
        signal.signal(signal.SIGTERM, lambda *_: sys.exit())
        node = cg.Node(**LOCAL)
        node.on_change(lambda change: signal.raise_signal(signal.SIGTERM))
        node.set("key", 1)
        threading.Event().wait()


first = cg.Node(**LOCAL, leave_timeout="2s")
for part in (callbacks, iterators, flood, waits):
    part(first)
backlog()
print("done", flush=True)
signals()
