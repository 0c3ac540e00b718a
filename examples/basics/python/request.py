"""Answers requests, and sends a request to any one replica."""

from contextlib import suppress
from threading import Event

from cluster_gossip import Change, GossipError, join


def square(request: Change) -> int:
    # An exception fails this request, and the caller gets its text.
    return request.as_type(int) ** 2


with join("default") as node, suppress(KeyboardInterrupt):
    node.on_request("square", square)
    try:
        reply = node.request("square", 7, timeout=5)
        print(reply.member, "replied", reply.value, flush=True)
    except GossipError as error:
        print("the request failed:", error, flush=True)
    Event().wait()  # your application runs here
