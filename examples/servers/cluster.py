"""The node of this worker process."""

import os
from contextlib import suppress

from cluster_gossip import Node

node: Node


def join() -> None:
    global node
    # A reload replaces all workers at once, so shared values need a file to survive it.
    node = Node.from_env(shared_file=os.getenv("CLUSTER_GOSSIP_SHARED_FILE", "shared.db"))
    node.log_to()
    # Longer than bootstrap_timeout (10 s), but shorter than gunicorn's worker timeout (30 s).
    with suppress(TimeoutError):
        node.wait_synced(timeout=15)


def leave() -> None:
    # A worker may end before it has joined.
    if "node" in globals():
        node.close()
