"""The FastAPI replica of test_services.py. Files in the current directory stand for a database."""

import asyncio
import os
import time
from contextlib import asynccontextmanager
from pathlib import Path

import cluster_gossip
from fastapi import FastAPI, Request


async def database_is_up():
    return not Path("down").exists()


def log(event, run):
    with Path("runs").open("a") as runs:
        runs.write(f"{event} {int(run.slot.timestamp() * 1000)} {run.term} 1 {os.getpid()}\n")


async def report(run):
    if not await database_is_up():
        raise OSError("the database is down")
    log("start", run)
    await asyncio.sleep(float(Path("seconds").read_text()))
    log("end", run)


async def hang_on_request():
    while True:
        await asyncio.sleep(0.05)
        while Path("hang-1").exists():
            time.sleep(0.05)  # noqa: ASYNC251 (this is the hang)


@asynccontextmanager
async def lifespan(_):
    async with cluster_gossip.join("shop") as node:
        node.register_service("web", "http://:8000", check=database_is_up)
        node.schedule("report", os.environ["SCHEDULE"], report, timeout=30)
        hang = asyncio.create_task(hang_on_request())
        yield {"node": node}
        hang.cancel()


app = FastAPI(lifespan=lifespan)


@app.get("/")
async def checkout(request: Request):
    return request.state.node.shared_value("checkout", True)
