"""Keeps a note for each worker at /, and one banner for the whole cluster at /banner."""

# mypy: disable-error-code="import-not-found"

from __future__ import annotations

import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress

from cluster_gossip import Node, leave_on_signals
from starlette.applications import Starlette
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import JSONResponse
from starlette.routing import Route

# The server handles SIGTERM and Ctrl-C, but a closed terminal would kill a worker with SIGHUP.
leave_on_signals()


@asynccontextmanager
async def lifespan(app: Starlette) -> AsyncIterator[dict[str, Node]]:
    # A reload can replace all workers at once, so shared values need a file to survive it.
    path = os.getenv("CLUSTER_GOSSIP_SHARED_FILE", "shared.db")
    async with Node.from_env(shared_file=path) as node:
        node.log_to()
        # Bounded, because uvicorn does not act on SIGTERM until startup has finished.
        with suppress(TimeoutError):
            await node.wait_synced_async(timeout=15)
        yield {"node": node}


def synced_node(request: Request) -> Node:
    node: Node = request.state.node
    if not node.is_synced:
        raise HTTPException(503, headers={"Retry-After": "1"})
    return node


async def notes(request: Request) -> JSONResponse:
    node = synced_node(request)
    if body := await request.body():
        node.set("note", body.decode())
    return JSONResponse({member: entry.value for member, entry in node.get("note").items()})


async def banner(request: Request) -> JSONResponse:
    node = synced_node(request)
    if body := await request.body():
        node.share("banner", body.decode())
    return JSONResponse(node.shared_value("banner", "") or None)


routes = [
    Route("/", notes, methods=["GET", "POST"]),
    Route("/banner", banner, methods=["GET", "POST"]),
]
app = Starlette(routes=routes, lifespan=lifespan)
