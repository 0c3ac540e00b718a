"""Keeps a note for each worker at /, and one banner for the whole cluster at /banner."""

from __future__ import annotations

import json
from typing import Any

import cluster


def notes(body: str) -> dict[str, object]:
    if body:
        cluster.node.set("note", body)
    return {member: entry.value for member, entry in cluster.node.get("note").items()}


def banner(body: str) -> object:
    if body:
        cluster.node.share("banner", body)
    return cluster.node.shared_value("banner", "") or None


def app(environ: Any, start_response: Any) -> Any:
    body = environ["wsgi.input"].read(int(environ.get("CONTENT_LENGTH") or 0)).decode()
    result = banner(body) if environ["PATH_INFO"] == "/banner" else notes(body)
    start_response("200 OK", [("Content-Type", "application/json")])
    return [json.dumps(result).encode()]
