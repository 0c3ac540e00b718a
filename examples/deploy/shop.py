"""A small service that is a member of a cluster. The recipes in this folder deploy it.

Its settings are variables: CLUSTER_GOSSIP_SEEDS is `seeds`. The service answers GET /ready and
GET /members at HTTP_PORT (8080), runs a job on one replica, and leaves the cluster on SIGTERM.
"""

from __future__ import annotations

import json
import logging
import os
import signal
import socket
import sys
import threading
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer
from typing import Any

import cluster_gossip
from cluster_gossip import Change, GossipError, Kind, Lead, Node


class Server(ThreadingTCPServer):
    """Listens at IPv6 too, unlike that of http.server, and does not wait for a name server."""

    address_family = socket.AF_INET6 if socket.has_dualstack_ipv6() else socket.AF_INET
    allow_reuse_address = True
    daemon_threads = True


def open_node() -> Node:
    try:
        # Only the readiness probe waits for the cluster. The liveness probe must pass meanwhile.
        return cluster_gossip.join("shop", wait=False)
    except GossipError as error:
        sys.exit(f"shop: {error}")


def log_member(change: Change) -> None:
    if change.member:
        logging.getLogger("shop").info("%s %s", change.kind.name, change.member)


def clean_up(lead: Lead) -> None:
    logging.getLogger("shop").info("the job starts in term %d", lead.term)
    while not lead.wait_end(timeout=1):
        pass  # Do one short step of the work here.
    logging.getLogger("shop").info("the job stops")


def serve(node: Node, port: int) -> None:
    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            if self.path == "/ready":
                self.answer(200 if node.is_synced else 503, node.state.name)
            elif self.path == "/members":
                self.answer(200, {member.id: member.address for member in node.members()})
            else:
                self.send_error(404)

        def answer(self, status: int, body: object) -> None:
            self.send_response(status)
            self.send_header("Content-Type", "application/json")
            self.end_headers()
            self.wfile.write(json.dumps(body).encode())

        def log_request(self, *_: Any, **__: Any) -> None:
            """Probes would fill the log."""

    with Server(("", port), Handler) as server:
        server.serve_forever()


def main() -> None:
    # The first process of a container ignores SIGTERM unless it has a handler.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    logging.basicConfig(level=logging.INFO, format="%(levelname)s %(name)s: %(message)s")
    # The end of this block leaves the cluster.
    with open_node() as node:
        node.on_change(log_member, kinds=Kind.MEMBERS, initial=True)
        job = ["clean-up", clean_up]
        threading.Thread(target=node.run_as_leader, args=job, daemon=True).start()
        serve(node, int(os.environ.get("HTTP_PORT", "8080")))


if __name__ == "__main__":
    main()
