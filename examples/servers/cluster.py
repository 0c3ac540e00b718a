"""The node of this worker process."""

import os
from contextlib import suppress

import cluster_gossip

node: cluster_gossip.Node


def join() -> None:
    global node
    # A reload replaces all workers at once, so shared values need a file to survive it.
    path = os.getenv("CLUSTER_GOSSIP_SHARED_FILE", "shared.db")
    # An exception in a worker's boot would halt gunicorn, so an unsynced worker starts anyway.
    node = cluster_gossip.join("shop", wait=False, shared_file=path)
    with suppress(TimeoutError):
        node.wait_synced(timeout=15)


def leave() -> None:
    # A worker may end before it has joined.
    if "node" in globals():
        node.close()
