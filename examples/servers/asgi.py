"""Publishes the body of a request, and answers with those of all workers."""

# mypy: disable-error-code="import-not-found"

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress

from cluster_gossip import Node
from starlette.applications import Starlette
from starlette.requests import Request
from starlette.responses import JSONResponse
from starlette.routing import Route


@asynccontextmanager
async def lifespan(app: Starlette) -> AsyncIterator[dict[str, Node]]:
    async with Node.from_env() as node:
        node.log_to()
        with suppress(TimeoutError):
            await node.wait_synced_async(timeout=5)
        yield {"node": node}


async def notes(request: Request) -> JSONResponse:
    node: Node = request.state.node
    if body := await request.body():
        node.set("note", body.decode())
    return JSONResponse({member: entry.value for member, entry in node.get("note").items()})


app = Starlette(routes=[Route("/", notes, methods=["GET", "POST"])], lifespan=lifespan)
