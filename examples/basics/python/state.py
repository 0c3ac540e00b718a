"""Publishes this replica's region, and follows the regions of all replicas."""

import sys
from contextlib import suppress
from threading import Event

from cluster_gossip import Change, join


def on_region(change: Change) -> None:
    # An exception is logged, and the view continues.
    print(change.member, "runs in", change.as_type(str), flush=True)


def on_removed(change: Change) -> None:
    print(change.member, "is gone", flush=True)


with join("default") as node, suppress(KeyboardInterrupt):
    node.set("region", sys.argv[1])  # disappears when this process does
    with node.view("region", added=on_region, changed=on_region, removed=on_removed):
        Event().wait()  # your application runs here
