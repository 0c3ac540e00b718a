"""A program written against what this release has added to the Python package. Never edit."""

import asyncio
import queue

import cluster_gossip as cg
from cluster_gossip import backplanes
from cluster_gossip.testing import Cluster

WAIT = 60


def messages(cluster, a, b):
    received = queue.Queue()
    b.on_message("news", received.put)
    b.on_request("echo", lambda request: request.value)
    b.wait_listening(WAIT)
    cluster.wait_until(lambda: a.listeners_with_grace("echo") == [b.id])

    cluster.wait_until(lambda: a.send("news", "keyed", key="user-7") == 1)
    assert b.send("news", "own", key=b"user-7", no_self=True) == 0
    assert a.send("news", "named", to=b.id, with_grace=True) == 1
    a.wait_delivered(WAIT)
    assert [received.get(timeout=WAIT).value for _ in range(2)] == ["keyed", "named"]
    assert a.request("echo", 4, key="user-7", timeout=WAIT).value == 4


def retried_job(a):
    terms = []
    job = a.leader_job("cron", quorum=0, retry=True)

    def work(lead):
        terms.append(lead.term)
        if len(terms) == 1:
            raise OSError("disk full")
        job.stop()

    job.run(work)
    assert terms[0] < terms[1]


async def with_asyncio(a):
    assert (await a.request_async("echo", "hi", key="user-7", timeout=WAIT)).value == "hi"
    await a.wait_delivered_async(WAIT)
    assert await backplanes.wait_sent_async(WAIT)


cg.leave_on_signals()
with Cluster(2, secret="0123456789abcdef" * 2, message_grace=90) as cluster:
    cluster.wait_converged()
    assert (cluster[0].setting("message_grace"), cluster[0].setting("seal")) == ("90s", "require")
    messages(cluster, *cluster)
    retried_job(cluster[0])
    asyncio.run(with_asyncio(cluster[0]))
    assert backplanes.wait_sent(WAIT)
