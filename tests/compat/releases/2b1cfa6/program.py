"""A program written against what this release has added to the Python package. Never edit."""

import asyncio
import queue
from pathlib import Path

import cluster_gossip as cg
from cluster_gossip import Merge, Node, ReplyStatus
from cluster_gossip.testing import Cluster

WAIT = 60


def raises(kind, call, *arguments, **options):
    try:
        call(*arguments, **options)
    except kind as error:
        return str(error)
    raise AssertionError(call)


def settings_and_values(a):
    a.reconfigure_many(weight=3, leave_timeout=7)
    a.wait_announced(WAIT)
    assert (a.setting("weight"), a.setting("leave_timeout")) == ("3", "7s")
    a.reset_setting("weight")
    assert a.setting("weight") == "1"

    assert a.share_default("rate", 10)
    assert a.share_default("rate", 20) is None
    assert (a.shared_value("rate", 1), a.shared_value("rate", "text")) == (10, "text")

    totals = queue.Queue()
    a.set("load", 0.5)
    a.on_fold("load", lambda entries: [it.value for it in entries.values()], totals.put)
    assert totals.get(timeout=WAIT) == [0.5]
    assert a.merged("load", Merge.SUM_REAL) == 0.5


def messages(cluster, a, b):
    received = queue.Queue()
    b.on_message("news", received.put)
    b.on_request("invert", lambda request: 1 / request.value)
    with b.listen("manual", replies=True) as manual:
        b.wait_listening(WAIT)
        cluster.wait_until(lambda: a.listeners("manual") == [b.id])
        # The timeout is in seconds, and nobody replies in time.
        raises(cg.TimeoutError, a.request, "manual", "late", timeout=0.02)
        assert [it.status for it in a.request_all("manual", 1, timeout=0.02)] == [
            ReplyStatus.SILENT
        ]
        assert a.send("manual", "plain") == 1
        assert next(it for it in manual if it.value == "plain").seq == 0

    a.wait_send_room(100, WAIT)
    assert b.send("news", "own", no_self=True) == 0
    assert a.send("news", {"n": 1}, any_one=True) == a.send("news", b"\0", to=b.id) == 1
    a.wait_sent(WAIT)
    first, second = received.get(timeout=WAIT), received.get(timeout=WAIT)
    assert (first.member, first.key, first.value, second.value) == (a.id, "news", {"n": 1}, b"\0")

    assert a.request("invert", 4, timeout=WAIT).value == 0.25
    assert "division" in raises(cg.RequestFailedError, a.request, "invert", 0, timeout=WAIT)
    raises(cg.NotFoundError, a.request, "news", 1)
    [(member, status, value, reason)] = a.request_all("invert", 2, timeout=WAIT)
    assert (member, status, value, reason) == (b.id, ReplyStatus.OK, 0.5, "")


def leader_jobs(a):
    terms = []
    assert a.run_if_elected("once", lambda lead: terms.append(lead.term), lease=1, timeout=WAIT)
    job = a.leader_job("stuck", quorum=0, watchdog=0.1)

    def stuck(lead):
        lead.report_progress()
        terms.append(lead.wait_end(WAIT))
        job.stop()

    assert job.run(stuck) and len(terms) == 2 and all(terms)
    raises(ZeroDivisionError, a.run_as_leader, "cron", lambda lead: 1 / 0, quorum=0)


async def with_asyncio(a, b):
    async def shout(request):
        return request.value.upper()

    async def work(lead):
        assert (await a.request_async("shout", "hi", timeout=WAIT)).value == "HI"

    server = b.on_request_async("shout", shout)
    await b.wait_listening_async(WAIT)
    while not a.listeners("shout"):
        await asyncio.sleep(0.01)
    assert await a.run_if_elected_async("async", work, quorum=0, timeout=WAIT)
    server.cancel()


with Cluster(2) as cluster:
    cluster.wait_converged()
    settings_and_values(cluster[0])
    messages(cluster, *cluster)
    leader_jobs(cluster[0])
    asyncio.run(with_asyncio(*cluster))

Path("app.json").write_text('{"gossip": {"bind": "127.0.0.1:0", "sharedFile": "python.db"}}')
for start in (1, 2):
    with Node.load("app.json", section="gossip") as node:
        node.wait_synced(WAIT)
        assert node.shared_value("starts", 0) == start - 1
        node.share("starts", start)
        node.wait_saved(WAIT)
