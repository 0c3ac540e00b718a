"""The workload of the profile-guided build: a small cluster that uses each common feature.

The compiler optimizes code for size if this workload never runs it, so add each new hot path.
"""

from __future__ import annotations

import os
import random
import tempfile
import time
from contextlib import ExitStack

from cluster_gossip import Merge, Node, new_key

MEMBERS = 8
TIMEOUT = 60
SIZES = (8, 100, 100, 700, 1500, 20_000)
DOCUMENT = {
    "items": [{"id": n, "name": f"item {n}", "on": True, "load": n / 7} for n in range(200)]
}


def open_node(settings: str, name: str, seeds: list[Node]) -> Node:
    seed = seeds[0].address if seeds else ""
    return Node.from_text(
        f"{settings}\nid={name}\ncluster=training\nbind=127.0.0.1:0\nseeds={seed}"
    )


def start(stack: ExitStack, settings: str) -> list[Node]:
    nodes: list[Node] = []
    for index in range(MEMBERS):
        nodes.append(stack.enter_context(open_node(settings, f"m{index}", nodes)))
    for node in nodes:
        node.wait_for_members(MEMBERS, TIMEOUT)
        node.wait_synced(TIMEOUT)
        node.on_change(lambda _: None, prefix="key/")
        node.on_message("news", lambda _: None)
        node.on_request("echo", lambda request: request.raw)
        node.set("load", 0.5)
        node.register_service("queue", node.id)
    for node in nodes:
        node.wait_listening(TIMEOUT)
    return nodes


def write(node: Node, step: int) -> None:
    value = os.urandom(random.choice(SIZES))
    node.set(f"key/{step % 500}", value)
    match step % 16:
        case 0:
            node.share(f"flag/{step % 500}", value[:100])
        case 1:
            node.append("log", value, 100)
        case 2:
            node.send("news", value)
        case 3:
            node.request("echo", value, to="m0", timeout=TIMEOUT)
        case 4:
            node.set("document", DOCUMENT)
        case 5:
            node.delete(f"key/{step % 500}")


def read(node: Node, step: int) -> None:
    node.get("m0", f"key/{step % 500}")
    node.get("load")
    node.shared_value(f"flag/{step % 500}")
    node.owns(f"user/{step}")
    if step % 5 == 0:
        node.service("queue").pick()
        node.leader("job")
        with node.view_prefix("key/") as view:
            len(view)
    if step % 50 == 0:
        node.entries("key/")
        node.shared_entries("flag/")
        node.read_journal("m0", "log")
        node.merged("load", Merge.SUM)
        node.members()


def train(settings: str) -> None:
    with ExitStack() as stack:
        settings += f"\nshared_file={stack.enter_context(tempfile.TemporaryDirectory())}/shared"
        nodes = start(stack, settings)
        stack.enter_context(nodes[0].leading("job", quorum=1))
        # A quiet node sends each write at once, and a busy node sends batches.
        for steps, pause in ((1500, 0.002), (4000, 0.0)):
            for step in range(steps):
                write(random.choice(nodes), step)
                read(random.choice(nodes), step)
                time.sleep(pause)
        for key in range(10_000):
            nodes[0].share(f"item/{key}", key)
        for name, role in (("member", ""), ("observer", "observer=on")):
            with open_node(f"{settings}\n{role}", name, nodes) as newcomer:
                newcomer.wait_synced(TIMEOUT)


if __name__ == "__main__":
    random.seed(0)
    train("seal=off")
    train(f"secret={new_key()}")
