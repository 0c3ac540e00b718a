"""A program written against the Python package of the release. Never edit."""

import asyncio
import logging
import queue
import time
from datetime import timedelta

import cluster_gossip as cg
from cluster_gossip import Kind, MemberStatus, Merge, Node, NodeState

WAIT = 15


def until(probe):
    end = time.monotonic() + WAIT
    while not probe():
        assert time.monotonic() < end
        time.sleep(0.01)


def raises(kinds, call, *arguments, **options):
    try:
        call(*arguments, **options)
    except cg.GossipError as error:
        assert all(isinstance(error, kind) for kind in kinds), error
        assert (
            error.status < 0 and error.name and error.message and error.can_retry in (True, False)
        )
    else:
        raise AssertionError(call)


def first(changes, kind):
    return next(change for change in changes if change.kind == kind)


a = Node(
    id="a",
    name="first",
    bind="127.0.0.1:0",
    tags={"role": "db"},
    leave_timeout=5,
    rumors=True,
    heartbeat_interval=timedelta(milliseconds=50),
    max_value_size=100_000,
    seeds=None,
)
b = Node.from_text(f"id=b\nbind=127.0.0.1:0\nseeds={a.address}")
# The units of plain numbers.
assert (a.setting("leave_timeout"), a.setting("heartbeat_interval")) == ("5s", "50ms")
assert a.setting("max_value_size") == "100000"
a.reconfigure(gossip_interval=0.25)
assert a.setting("gossip_interval") == "250ms"
for node in (a, b):
    node.wait_for_members(2, WAIT)
b.wait_synced(timeout=timedelta(seconds=WAIT))
raises([cg.TimeoutError, TimeoutError], b.wait_for_members, 3, timeout=0.01)
assert (a.id, a.name, a.me.id, b.state, a.closed) == ("a", "first", "a", NodeState.JOINED, False)
assert cg.version() and cg.new_key() and len(cg.settings()) >= 54

called, folded = queue.Queue(), queue.Queue()
subscription = b.on_change(called.put, key="int", member="a", no_self=True)
b.on_fold("int", len, folded.put)
b.log_to(logging.getLogger("compat")).unsubscribe()
changes = b.changes(prefix="te", kinds=Kind.ENTRIES | Kind.MEMBERS, initial=True)
values = {
    "text": "hello",
    "bool": True,
    "int": -7,
    "double": 0.5,
    "bytes": b"\0\1",
    "json": {"a": [1, None]},
    "message": cg.Any("t/x.Y", b"\x08\x01"),
}
seqs = [a.set(key, value) for key, value in values.items()]
assert a.set("int", -7, if_changed=True) == seqs[2]
a.wait_held(seqs[-1], "all", WAIT)
until(lambda: {entry.key: entry.value for entry in b.entries("", member="a")} == values)
assert all(type(b.get("a", key).value) is type(value) for key, value in values.items())
member, key, value, type_url, raw, seq, generation, age, status, gap = b.get("int")["a"]
assert (member, key, value, seq, status, gap) == (
    "a",
    "int",
    -7,
    seqs[2],
    MemberStatus.ALIVE,
    False,
)
assert type_url == "type.googleapis.com/google.protobuf.Int64Value" and 0 <= age < 60
assert a.get_own("int").as_type(float) == -7.0 and b.get_own("int") is None
assert (
    called.get(timeout=WAIT).value == -7
    and subscription.active
    and folded.get(timeout=WAIT) in (0, 1)
)
subscription.unsubscribe(wait=True)
assert first(changes, Kind.MEMBER_JOINED).info.id in ("a", "b")
change = first(changes, Kind.ENTRY_CHANGED)
assert (change.member, change.key, change.value, change.conflated) == ("a", "text", "hello", 1)
assert change.entry.value == "hello" and change.state is None and change.topology is None
changes.close()
a.delete("bool")
raises([cg.NotFoundError, KeyError], a.delete, "bool")
raises([cg.ReservedKeyError, ValueError], a.set, "cluster:x", 1)
raises([cg.ValueTooLargeError], a.set, "large", bytes(100_001))
raises([cg.UnknownSettingError], Node, no_such=1)
a.set("short", 1, ttl=0.05)  # seconds
until(lambda: a.get_own("short") is None)

position = a.append("log", "one", keep=10)
a.append("log", "two")
with b.follow("log", {"a": position}) as journal:
    assert first(journal, Kind.APPENDED).value == "two"
assert [entry.value for entry in b.read_journal("a", "log")] == ["one", "two"]
a.delete_journal("log")
b.set("int", 10)
assert b.merged("int", Merge.SUM) == 3
with b.merged_changes("int", Merge.MAX) as results:
    assert results.take(WAIT)[0].value == 10
with b.consensus("v", min_members=2) as same:
    a.set_and_wait("v", 1, "majority", WAIT)
    b.set("v", 1)
    assert same.wait(WAIT).value == 1

other = b.members()[0]
assert (other.id, other.name, other.tags, other.address) == (
    "a",
    "first",
    {"role": "db"},
    a.address,
)
a.set_statistic("actors", 4)
until(lambda: b.heartbeats() == {"a": {"actors": 4}})
b.ban("x", "why", 60)
[(member, by, reason, left)] = b.bans()
assert (member, by, reason) == ("x", "b", "why") and 30 < left <= 60
b.unban("x")
assert (
    b.snapshot()[:1] == b"\n"
    and b.snapshot_json()
    and b.offsets()
    and b.metrics()
    and b.metrics_text()
)
topology = b.topology()
assert [each.id for each in topology.members] == ["a", "b"] and len(topology.hash) == 16
assert topology.member("a") and len(topology.tagged("role", "db")) == 1


async def later():
    async with Node(bind="127.0.0.1:0", seeds=[b.address], observer=True) as observer:
        await observer.wait_synced_async(WAIT)
        async for change in observer.changes_async(key="text", initial=True):
            assert change.value == "hello"
            break
        raises([cg.ObserverError], observer.set, "k", 1)
    await b.wait_held_async(b.set("k", 1), "all", WAIT)
    assert await a.leave_async(WAIT) is True
    await b.wait_topology_async(topology, WAIT)


asyncio.run(later())
assert b.get("text") == {} and b.get("a", "text", departed=True).member_status == MemberStatus.LEFT
b.forget("a")
a.close()
b.kill()
raises([cg.ClosedError], a.set, "k", 1)
