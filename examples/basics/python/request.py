"""Answers requests, and sends a request to any one replica."""

from contextlib import suppress
from threading import Event

from cluster_gossip import Change, GossipError, Node, leave_on_signals


def square(request: Change) -> int:
    # An exception fails this request, and the caller gets its text.
    return request.as_type(int) ** 2


leave_on_signals()
with Node.from_env() as node, suppress(KeyboardInterrupt):
    node.log_to()
    node.on_request("square", square)
    node.wait_listening()
    try:
        reply = node.request("square", 7, timeout=5)
        print(reply.member, "replied", reply.value, flush=True)
    except GossipError as error:
        print("the request failed:", error, flush=True)
    Event().wait()  # your application runs here
