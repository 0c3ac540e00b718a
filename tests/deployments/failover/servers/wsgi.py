"""A WSGI application that joins at import."""

import time

import cluster_gossip
from calls import ENDPOINT, WORK_SECONDS, answer

node = cluster_gossip.join("shop")
node.register_service("web", ENDPOINT)


def app(environ, start_response):
    body = answer(environ["wsgi.input"].read())
    time.sleep(WORK_SECONDS)
    start_response("200 OK", [("Content-Length", str(len(body)))])
    return [body]
