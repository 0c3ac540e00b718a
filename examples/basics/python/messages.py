"""Sends a message to all replicas, and prints the messages that arrive."""

import sys
from contextlib import suppress
from threading import Event

from cluster_gossip import Change, join


def on_news(message: Change) -> None:
    # An exception is logged, and the listener continues.
    if message.gap:
        print("some messages were lost", flush=True)
    else:
        print(message.member, "says", message.as_type(str), flush=True)


with join("default") as node, suppress(KeyboardInterrupt):
    node.on_message("news", on_news)
    node.send("news", sys.argv[1])
    Event().wait()  # your application runs here
