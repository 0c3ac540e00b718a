"""Keeps a note for each worker at /, and one banner for the whole cluster at /banner."""

# mypy: disable-error-code="import-not-found"

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import cluster_gossip
from starlette.applications import Starlette
from starlette.requests import Request
from starlette.responses import JSONResponse
from starlette.routing import Route


@asynccontextmanager
async def lifespan(app: Starlette) -> AsyncIterator[dict[str, cluster_gossip.Node]]:
    async with cluster_gossip.join("shop") as node:
        yield {"node": node}


async def notes(request: Request) -> JSONResponse:
    node = request.state.node
    if body := await request.body():
        node.set("note", body.decode())
    return JSONResponse({member: entry.value for member, entry in node.get("note").items()})


async def banner(request: Request) -> JSONResponse:
    node = request.state.node
    if body := await request.body():
        node.share("banner", body.decode())
    return JSONResponse(node.shared_value("banner", "") or None)


routes = [
    Route("/", notes, methods=["GET", "POST"]),
    Route("/banner", banner, methods=["GET", "POST"]),
]
app = Starlette(routes=routes, lifespan=lifespan)
