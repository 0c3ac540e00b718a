"""A price service with feature flags, a cache, a rate limit and a scheduled job."""

# mypy: disable-error-code="import-not-found, untyped-decorator"

from __future__ import annotations

import asyncio
import logging
import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass
from typing import Annotated

import cluster_gossip
import database
import limiter
from cache import Cache
from cluster_gossip import GossipError, Node, Run
from fastapi import Body, Depends, FastAPI, Header, HTTPException, Path, Request
from fastapi.responses import JSONResponse

DEFAULT_FLAGS = {"sale": False}
CACHE_TTL = float(os.getenv("CACHE_TTL", "60"))
URL = os.getenv("URL", "http://:8000")  # without a host, it gets the address of this host
REPORT_SCHEDULE = os.getenv("REPORT_SCHEDULE", "10s")
STARTUP_TIMEOUT = 15  # longer than bootstrap_timeout
WRITE_TIMEOUT = 5
RETRY = {"Retry-After": "1"}

logger = logging.getLogger(__name__)


@dataclass
class Worker:
    node: Node
    prices: Cache[int | None]


@asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncIterator[dict[str, Worker]]:
    async def write_report(run: Run) -> None:
        if not await database.store_report(run.slot.timestamp(), node.id, run.term):
            logger.warning("a newer leader has fenced off the report of term %d", run.term)

    await database.create_tables()
    # A worker that fails to start would halt gunicorn, so an unsynced one answers 503 instead.
    async with cluster_gossip.join("prices", wait=False) as node:
        for name, enabled in DEFAULT_FLAGS.items():
            node.share_default(f"flags/{name}", enabled)
        prices = Cache(node, "invalidate/prices", database.load_price, CACHE_TTL)
        listener = asyncio.create_task(prices.listen())
        counter = node.on_request_async(limiter.TOPIC, limiter.count)
        node.schedule("reports", REPORT_SCHEDULE, write_report, timeout=60)
        # Until startup ends, requests go to the other workers or queue in the listen backlog.
        # The wait is bounded because uvicorn does not act on SIGTERM in the meantime.
        with suppress(TimeoutError):
            await node.wait_listening_async(STARTUP_TIMEOUT)
        node.register_service("prices", URL, check=database.is_up)
        yield {"worker": Worker(node, prices)}
    await asyncio.gather(listener, counter)


async def synced_worker(request: Request) -> Worker:
    worker: Worker = request.state.worker
    if not worker.node.is_synced:
        raise HTTPException(503, "not synced with the cluster", RETRY)
    return worker


Synced = Annotated[Worker, Depends(synced_worker)]
Name = Annotated[str, Path(pattern=r"^[a-z0-9-]{1,64}$")]


async def rate_limit(worker: Synced, x_user: Annotated[str, Header(max_length=256)] = "") -> None:
    if x_user and not await limiter.allows(worker.node, x_user):
        raise HTTPException(429, "rate limit exceeded", {"Retry-After": str(limiter.WINDOW)})


app = FastAPI(lifespan=lifespan, dependencies=[Depends(rate_limit)])


@app.exception_handler(GossipError)
async def unconfirmed(request: Request, error: GossipError) -> JSONResponse:
    """A write that was not confirmed may still take effect. All writes are safe to retry."""
    logger.warning("%s %s: %s", request.method, request.url.path, error)
    return JSONResponse({"detail": error.name}, 503, RETRY)


@app.get("/ready")
async def ready(worker: Synced) -> dict[str, str | int]:
    return {"worker": worker.node.id, "members": len(worker.node.members())}


@app.get("/report")
async def latest_report(worker: Synced) -> dict[str, object]:
    report = await database.load_report()
    if report is None:
        raise HTTPException(404, "no report has been written yet")
    return report


@app.get("/flags")
async def list_flags(worker: Synced) -> dict[str, bool]:
    keys = [entry.key for entry in worker.node.shared_entries("flags/")]
    return {
        key.removeprefix("flags/"): worker.node.shared_value(key, default=False) for key in keys
    }


@app.put("/flags/{name}", status_code=204)
async def set_flag(worker: Synced, name: Name, enabled: Annotated[bool, Body(embed=True)]) -> None:
    seq = worker.node.share(f"flags/{name}", enabled)
    await worker.node.wait_held_async(seq, "all", WRITE_TIMEOUT)  # survives losing this replica
    await worker.node.wait_saved_async(WRITE_TIMEOUT)  # survives a crash of all replicas


@app.get("/prices/{product}")
async def get_price(worker: Synced, product: Name) -> dict[str, int]:
    cents = await worker.prices.get(product)
    if cents is None:
        raise HTTPException(404, f"no price for {product}")
    # A local read, cheap enough for every request. A value of another type causes a warning.
    sale = worker.node.shared_value("flags/sale", default=False)
    return {"cents": cents * 9 // 10 if sale else cents}


@app.put("/prices/{product}", status_code=204)
async def set_price(
    worker: Synced, product: Name, cents: Annotated[int, Body(embed=True, ge=0, le=10**12)]
) -> None:
    await database.store_price(product, cents)
    await worker.node.wait_held_async(worker.prices.invalidate(product), "all", WRITE_TIMEOUT)
