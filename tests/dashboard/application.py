"""A replica with a service and a failing schedule. A line on its input tells it how to end."""

import json
import sys

import cluster_gossip


def send_invoices() -> None:
    raise ConnectionError("the mail server is down")


def serve(node: cluster_gossip.Node) -> None:
    node.register_service("orders", "http://:8000", probe=False)
    node.schedule("invoices", "2s", send_invoices)
    if sys.stdin.readline().strip() == "raise":
        raise RuntimeError("<b>disk</b> is full at postgres://shop:hunter2@db")


settings = json.loads(sys.argv[2])
if sys.argv[1] == "block":
    with cluster_gossip.join(settings.pop("cluster"), **settings) as joined:
        serve(joined)
else:
    joined = cluster_gossip.join(settings.pop("cluster"), **settings)
    serve(joined)
