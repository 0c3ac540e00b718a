"""Publishes the body of a request, and answers with those of all workers."""

import json
from typing import Any

import cluster


def app(environ: Any, start_response: Any) -> Any:
    body = environ["wsgi.input"].read(int(environ.get("CONTENT_LENGTH") or 0))
    if body:
        cluster.node.set("note", body.decode())
    notes = {member: entry.value for member, entry in cluster.node.get("note").items()}
    start_response("200 OK", [("Content-Type", "application/json")])
    return [json.dumps(notes).encode()]
