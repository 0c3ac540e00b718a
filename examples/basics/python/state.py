"""Publishes this replica's URL, and follows the URLs of all replicas."""

import sys
from contextlib import suppress
from threading import Event

from cluster_gossip import Change, Node, leave_on_signals


def on_endpoint(change: Change) -> None:
    # An exception is logged, and the view continues.
    print(change.member, "serves orders at", change.as_type(str), flush=True)


def on_removed(change: Change) -> None:
    print(change.member, "is gone", flush=True)


leave_on_signals()
with Node.from_env() as node, suppress(KeyboardInterrupt):
    node.log_to()
    node.set("service:orders", sys.argv[1])  # disappears when this process does
    with node.view("service:orders", added=on_endpoint, changed=on_endpoint, removed=on_removed):
        Event().wait()  # your application runs here
