"""Times the calls that run.py asks for, in Python. README.md has the protocol."""

from __future__ import annotations

import json
import sys
import time
from collections.abc import Callable

import cluster_gossip
import redis  # type: ignore[import-not-found]
from cluster_gossip import Kind, Merge, Node


def read_events(node: Node, prefix: str) -> None:
    with node.changes(prefix=prefix, initial=True) as changes:
        for change in changes:
            if change.kind is Kind.INITIAL_DONE:
                return


def prepare(node: Node, server: redis.Redis, line: list[str]) -> Callable[[], object]:
    operation, key, text = line
    value = text.encode()
    document = json.loads(text) if text.startswith("{") else {}
    command = [*key.split(), value] if value else key.split()
    service = node.service(key)
    if operation.endswith("view-count"):
        view = node.view_shared(key) if operation.startswith("shared") else node.view_prefix(key)
        return view.__len__
    calls: dict[str, Callable[[], object]] = {
        "redis": lambda: server.execute_command(*command),
        "encode": lambda: json.dumps(document).encode(),
        "decode": lambda: json.loads(value),
        "set": lambda: node.set(key, value),
        "set-delete": lambda: (node.set(key, value), node.delete_seq(key)),
        "set-json": lambda: node.set(key, document),
        "get": lambda: node.get("peer", key),
        "get-all": lambda: node.get(key),
        "get-json": lambda: node.shared_value(key, document),
        "share": lambda: node.share(key, value),
        "flag": lambda: node.shared_value(key, False),
        "prefix": lambda: node.entries(key),
        "shared-prefix": lambda: node.shared_entries(key),
        "view-open": lambda: node.view_prefix(key).close(),
        "events": lambda: read_events(node, key),
        "append": lambda: node.append(key, value, 10),
        "journal": lambda: node.read_journal("peer", key),
        "send": lambda: node.send(key, value),
        "request": lambda: node.request(key, value, to="peer"),
        "merged": lambda: node.merged(key, Merge.SUM),
        "members": node.members,
        "owns": lambda: node.owns(key),
        "leader": lambda: node.leader(key),
        "pick": service.pick,
        "pick-key": lambda: service.pick(key=text),
        "metrics": node.metrics_text,
    }
    return calls[operation]


def main() -> None:
    with cluster_gossip.join(sys.argv[1]) as node, redis.Redis("127.0.0.1") as server:
        for line in sys.stdin:
            *words, count = line.split("\t")
            call = prepare(node, server, words)
            start = time.perf_counter_ns()
            for _ in range(int(count)):
                call()
            print(time.perf_counter_ns() - start, flush=True)


if __name__ == "__main__":
    main()
