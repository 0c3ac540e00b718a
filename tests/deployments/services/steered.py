"""The replica of test_steering.py. It logs each call and each run to a file of its host."""

import os
import socket
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import cluster_gossip

HOST = socket.gethostname()


def log(name, line):
    with Path(name).open("a") as file:
        file.write(f"{line}\n")


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        log(f"calls-{HOST}", "call")
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"ok")

    def log_message(self, *_):
        pass


def report(run):
    since, slot = (round(it.timestamp() * 1000) for it in (run.since, run.slot))
    log("runs", f"{HOST} {since} {slot}")
    if Path("crash").exists():
        os._exit(9)
    time.sleep(0.3)


server = ThreadingHTTPServer(("0.0.0.0", 8000), Handler)
threading.Thread(target=server.serve_forever, daemon=True).start()
with cluster_gossip.join("shop") as node:
    node.register_service("web", "http://:8000")
    node.schedule("report", "1s", report)
    threading.Event().wait()
