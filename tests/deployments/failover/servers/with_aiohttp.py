"""An aiohttp server that joins before `run_app` installs its signal handlers."""

import asyncio

import cluster_gossip
from aiohttp import web
from calls import ENDPOINT, WORK_SECONDS, answer


async def call(request):
    body = answer(await request.read())
    await asyncio.sleep(WORK_SECONDS)
    return web.Response(body=body)


app = web.Application()
app.router.add_route("*", "/", call)
with cluster_gossip.join("shop") as node:
    node.register_service("web", ENDPOINT)
    web.run_app(app, port=8000, print=None)
