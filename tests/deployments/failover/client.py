"""A client of test_failover.py: client.py sync|async

Each input line is "METHOD ID KEY", where the key "-" means round robin. The calls run concurrently.
Each output line is the ID, and then the server's name, or "!" and the error. Only a POST has a
timeout, so a GET must end without one.
"""

import asyncio
import os
import sys
import threading

import cluster_gossip
import httpx
from cluster_gossip.httpx import AsyncGossipTransport, GossipTransport


def request_of(client, method, call, key):
    options = {"content": call, "timeout": 20} if method == "POST" else {"timeout": None}
    pick = {} if key == "-" else {"key": key}
    return client.build_request(method, "http://web/", extensions={"pick": pick}, **options)


def report(call, result):
    os.write(1, f"{call} {result}\n".encode())


def run_sync(node):
    client = httpx.Client(transport=GossipTransport(node))

    def send(method, call, key):
        try:
            report(call, client.send(request_of(client, method, call, key)).text)
        except httpx.HTTPError as error:
            report(call, f"! {error!r}")

    for line in sys.stdin:
        threading.Thread(target=send, args=line.split()).start()


async def run_async(node):
    client = httpx.AsyncClient(transport=AsyncGossipTransport(node))

    async def send(method, call, key):
        try:
            report(call, (await client.send(request_of(client, method, call, key))).text)
        except httpx.HTTPError as error:
            report(call, f"! {error!r}")

    async with asyncio.TaskGroup() as calls:
        while line := await asyncio.to_thread(sys.stdin.readline):
            calls.create_task(send(*line.split()))


with cluster_gossip.join("shop") as node:
    run_sync(node) if sys.argv[1] == "sync" else asyncio.run(run_async(node))
