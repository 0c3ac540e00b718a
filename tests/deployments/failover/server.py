"""An instance of the service `web`. It logs the ID of each POST, and answers with its name."""

import os
import signal
import sys
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import cluster_gossip

NAME, LOG = sys.argv[1], os.open("posts", os.O_WRONLY | os.O_APPEND | os.O_CREAT)


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_POST(self):
        call = self.rfile.read(int(self.headers["Content-Length"])).decode()
        os.write(LOG, f"{call} {NAME}\n".encode())
        self.do_GET()

    def do_GET(self):
        time.sleep(0.02)
        self.send_response(200)
        self.send_header("Content-Length", str(len(NAME)))
        self.end_headers()
        self.wfile.write(NAME.encode())

    def log_message(self, *_):
        pass


class Server(ThreadingHTTPServer):
    request_queue_size = 128


signal.signal(signal.SIGTERM, lambda *_: sys.exit())
with cluster_gossip.join("shop") as node, Server(("", 0), Handler) as server:
    node.register_service("web", f"http://:{server.server_port}")
    server.serve_forever()
