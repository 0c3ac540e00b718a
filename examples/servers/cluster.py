"""The node of this worker process."""

from contextlib import suppress

import cluster_gossip

node: cluster_gossip.Node


def join() -> None:
    global node
    # An exception in a worker's boot would halt gunicorn, so an unsynced worker starts anyway.
    node = cluster_gossip.join("shop", wait=False)
    with suppress(TimeoutError):
        node.wait_synced(timeout=15)


def leave() -> None:
    # A worker may end before it has joined.
    if "node" in globals():
        node.close()
