"""An ASGI application that joins in its lifespan, or at import if AT_IMPORT is set."""

import asyncio
import os
from contextlib import asynccontextmanager

import cluster_gossip
from calls import ENDPOINT, WORK_SECONDS, answer
from fastapi import FastAPI, Request, Response


@asynccontextmanager
async def lifespan(_):
    async with cluster_gossip.join("shop") as node:
        node.register_service("web", ENDPOINT)
        yield


if "AT_IMPORT" in os.environ:
    node = cluster_gossip.join("shop")
    node.register_service("web", ENDPOINT)
    app = FastAPI()
else:
    app = FastAPI(lifespan=lifespan)


@app.api_route("/", methods=["GET", "POST"])
async def call(request: Request):
    body = answer(await request.body())
    await asyncio.sleep(WORK_SECONDS)
    return Response(body)
