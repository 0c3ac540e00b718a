"""Reads a feature flag, and reacts when it changes."""

from contextlib import suppress
from threading import Event

from cluster_gossip import Change, join


def show(_change: Change) -> None:
    # A local read. It returns the default if the flag is missing.
    is_on = node.shared_value("flags/checkout", default=False)
    print("checkout is", "on" if is_on else "off", flush=True)


with join("default") as node, suppress(KeyboardInterrupt):
    node.share_default("flags/checkout", value=False)  # never overwrites an operator's change
    with node.view_shared("flags/", added=show, changed=show, removed=show):
        Event().wait()  # your application runs here
