"""The node of this worker process."""

from contextlib import suppress

from cluster_gossip import Node

node: Node


def join() -> None:
    global node
    node = Node.from_env()
    node.log_to()
    # A worker should begin with the state of the cluster, but must also start without it.
    with suppress(TimeoutError):
        node.wait_synced(timeout=5)


def leave() -> None:
    # A worker may end before it has joined.
    if "node" in globals():
        node.close()
