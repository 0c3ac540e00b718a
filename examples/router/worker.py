"""A stand-in for an inference server. It publishes its load, and answers with its name."""

import argparse
import signal
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import cluster_gossip
from load_pb2 import Load


class Worker(ThreadingHTTPServer):
    daemon_threads = False  # Closing the server then waits for the requests in flight.
    request_queue_size = 128

    def __init__(self, node: cluster_gossip.Node, options: argparse.Namespace) -> None:
        super().__init__((node.address.rpartition(":")[0], 0), Handler)
        self.node, self.seconds = node, options.seconds
        self.load, self.lock = Load(capacity=options.capacity), threading.Lock()
        self.add_load(0)

    def add_load(self, requests: int) -> None:
        with self.lock:
            self.load.active += requests
            self.node.set("load", self.load)


class Handler(BaseHTTPRequestHandler):
    server: Worker

    def do_POST(self) -> None:
        self.server.add_load(1)
        try:
            prompt = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            time.sleep(self.server.seconds)
        finally:
            self.server.add_load(-1)
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"%s: %s\n" % (self.server.node.setting("name").encode(), prompt.upper()))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--capacity", type=int, default=2, help="concurrent requests")
    parser.add_argument("--seconds", type=float, default=1, help="time per request")
    options = parser.parse_args()
    # `join` delays this handler until the routers have stopped using the endpoint.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    with cluster_gossip.join("inference") as node, Worker(node, options) as worker:
        node.register_service("model", f"http://:{worker.server_port}")
        worker.serve_forever()


if __name__ == "__main__":
    main()
