"""Consensus, the topology as one set, and proof of delivery."""

from __future__ import annotations

import asyncio
import gc
import threading
from typing import List

import cluster_gossip as cg
import pytest
from cluster_gossip import ConsensusChange, Node, _constants, _loader
from conftest import PATIENCE, Open, until


def test_consensus_is_reached_changes_and_is_lost(pair: List[Node]) -> None:
    first, second = pair
    with first.consensus("vote") as consensus:
        changes = consensus.changes()
        first.set("vote", 1)
        assert consensus.entry is None
        with pytest.raises(cg.TimeoutError, match="1 of 2 has no entry"):
            consensus.wait(timeout=0)
        second.set("vote", 1)
        assert consensus.wait(timeout=PATIENCE).value == 1
        change = next(changes)
        assert (change.consensus, change.value) == (ConsensusChange.REACHED, 1)
        first.set("vote", 2)
        assert consensus.entry is None, "an own set counts at once"
        change = next(changes)
        assert (change.consensus, change.entry) == (ConsensusChange.LOST, None)
        with pytest.raises(cg.TimeoutError, match="a different value"):
            consensus.wait(timeout=0)


def test_next_agreement_is_a_new_one(pair: List[Node]) -> None:
    first, second = pair
    first.set("vote", "a")
    second.set("vote", "a")
    with first.consensus("vote") as consensus:
        consensus.wait(timeout=PATIENCE)
        with pytest.raises(cg.TimeoutError, match="still agree"):
            consensus.wait_next(timeout=0.01)
        found: List[object] = []
        waiting = threading.Thread(target=lambda: found.append(consensus.wait_next().value))
        waiting.start()
        second.set("vote", "b")
        first.set("vote", "b")
        waiting.join(PATIENCE)
        assert found in (["b"], ["a"]), "the old value may be agreed on once more meanwhile"


def test_fields_and_computed_parts_agree(pair: List[Node]) -> None:
    first, second = pair
    first.set("ready", 7)
    second.set("ready", 7)
    first.set("wanted", 7)
    second.set("wanted", 7)
    with first.consensus("ready", "1", also={"wanted": "1"}) as consensus:
        consensus.wait(timeout=PATIENCE)
        second.set("wanted", 8)
        until("it is lost", lambda: consensus.entry is None)
    first.set("version", "2.1")
    second.set("version", "2.7")

    def major(entry: cg.Entry) -> bytes:
        return str(entry.value).partition(".")[0].encode()

    with first.consensus("version", part=major) as consensus:
        assert consensus.wait(timeout=PATIENCE).member == first.id
        second.set("version", "3.0")
        until("it is lost", lambda: consensus.entry is None)


def test_bad_agreements_are_refused(node: Node) -> None:
    with pytest.raises(cg.InvalidKeyError):
        node.consensus("")
    with pytest.raises(cg.InvalidArgumentError, match="field numbers"):
        node.consensus("key", "name")
    with pytest.raises(cg.InvalidArgumentError, match="role=web"):
        node.consensus("key", tag="web")
    with pytest.raises(ValueError, match="not both"):
        node.consensus("key", "1", part=lambda entry: b"")


def test_closed_consensus_ends_its_waits(node: Node) -> None:
    consensus = node.consensus("never")
    errors: List[BaseException] = []

    def wait() -> None:
        try:
            consensus.wait()
        except cg.ClosedError as error:
            errors.append(error)

    waiting = threading.Thread(target=wait)
    waiting.start()
    consensus.close()
    waiting.join(PATIENCE)
    assert len(errors) == 1


def test_closed_consensus_ends_its_changes(node: Node) -> None:
    consensus = node.consensus("never")
    changes = consensus.changes()
    called = consensus.on_change(lambda change: None)
    consensus.close()
    assert [change.consensus for change in changes] == [ConsensusChange.LOST]
    until("the callback has ended", lambda: not called.active)


def test_failing_part_counts_as_none(pair: List[Node]) -> None:
    first, second = pair

    def part(entry: cg.Entry) -> bytes:
        if entry.value == "raises":
            raise LookupError("for the test")
        return "no bytes" if entry.value == "text" else b""  # type: ignore[return-value]

    first.set("key", "raises")
    second.set("key", "text")
    with first.consensus("key", part=part) as consensus:

        def missing() -> str:
            with pytest.raises(cg.TimeoutError) as caught:
                consensus.wait(timeout=0)
            return str(caught.value)

        until("both count", lambda: '2 of 2 have an entry "key" without that part' in missing())
        first.set("key", 1)
        second.set("key", 2)
        consensus.wait(timeout=PATIENCE)


def test_computed_consensus_refuses_to_wait_in_a_callback(node: Node) -> None:
    results: List[object] = []
    with node.consensus("key", part=lambda entry: None) as computed, node.consensus("key") as plain:

        def changed(change: cg.Change) -> None:
            for consensus in computed, plain:
                try:
                    results.append(consensus.wait_next(timeout=PATIENCE).value)
                except cg.GossipError as error:
                    results.append(type(error))

        node.on_change(changed)
        node.set("key", 1)
        assert until("both return", lambda: results[1:]) == [1]
        assert results[0] is cg.WouldDeadlockError


def test_changes_of_a_consensus_come_only_from_it(node: Node) -> None:
    with pytest.raises(cg.InvalidArgumentError, match="own watch"):
        node.changes(kinds=cg.Kind.CONSENSUS | cg.Kind.ENTRY_CHANGED)


def test_collected_consensus_ends_its_computing(node: Node) -> None:
    consensus = node.consensus("never", part=lambda entry: b"")
    changes = consensus.changes()
    asked = consensus._asked
    assert asked is not None
    del consensus
    gc.collect()
    assert asked.active, "its changes are still read"
    del changes
    until("it is collected", lambda: gc.collect() >= 0 and not asked.active)


def test_asyncio_waits(pair: List[Node]) -> None:
    first, second = pair

    async def main() -> None:
        with first.consensus("vote") as consensus:
            waiting = asyncio.ensure_future(consensus.wait_async(PATIENCE))
            topology = first.topology()
            changed = asyncio.ensure_future(first.wait_topology_async(topology, PATIENCE))
            await first.wait_held_async(first.set("vote", True), timeout=PATIENCE)
            assert not waiting.done() and not changed.done()
            second.set("vote", True)
            assert (await waiting).value is True
            with pytest.raises(cg.TimeoutError, match="still agree"):
                await consensus.wait_next_async(timeout=0.01)
            second.kill()
            await changed
            left = asyncio.ensure_future(consensus.wait_next_async())
            await asyncio.sleep(0)
            await first.leave_async()
            with pytest.raises(cg.LeftError):
                await left

    asyncio.run(main())


def test_asyncio_wait_with_timeout_zero_does_not_yield(pair: List[Node]) -> None:
    with pytest.raises(StopIteration):
        pair[0].wait_for_members_async(2, 0).send(None)
    with pytest.raises(cg.TimeoutError):
        pair[0].wait_for_members_async(3, 0).send(None)


def test_asyncio_waits_without_descriptors(
    pair: List[Node], monkeypatch: pytest.MonkeyPatch
) -> None:
    first, second = pair

    def refuse(status: int) -> None:
        monkeypatch.setattr(_loader.load(), "gossip_queue_fd", lambda queue, out: status)

    async def main() -> None:
        # As on Windows, where queues have no descriptor.
        refuse(_constants.ERR_NOT_SUPPORTED)
        with first.consensus("vote") as consensus:
            waiting = asyncio.ensure_future(consensus.wait_async(PATIENCE))
            members = asyncio.ensure_future(first.wait_for_members_async(3, PATIENCE))
            await asyncio.sleep(0)
            first.set("vote", 1)
            second.set("vote", 1)
            assert (await waiting).value == 1
            with Node(cluster=first.setting("cluster"), bind="127.0.0.1:0", seeds=[first.address]):
                await members
        # As if the process had too many open files.
        refuse(_constants.ERR_NO_RESOURCES)
        with first.consensus("never") as consensus:
            with pytest.raises(cg.NoResourcesError):
                await consensus.wait_async()

    asyncio.run(main())


def test_topology_is_read_as_one_set(open_node: Open) -> None:
    first = open_node(id="a", tags={"role": "db"})
    second = open_node(first, id="b", tags={"role": "web"})
    first.wait_for_members(2, timeout=PATIENCE)
    topology = first.topology()
    assert [member.id for member in topology.members] == ["a", "b"]
    assert [member.id for member in topology.tagged("role", "web")] == ["b"]
    assert topology.member("c") is None and topology.joined == topology.left == []
    with pytest.raises(cg.TimeoutError, match="the member list has not changed"):
        first.wait_topology(topology, timeout=0)
    second.close()
    first.wait_topology(topology, timeout=PATIENCE)
    assert first.topology().version > topology.version
    with first.topology_consensus() as consensus:
        consensus.wait(timeout=PATIENCE)


def test_deletes_and_appends_are_proven(pair: List[Node]) -> None:
    first, second = pair
    first.set_and_wait("key", "value", timeout=PATIENCE)
    first.wait_held(first.delete_seq("key"), timeout=PATIENCE)
    assert second.get(first.id, "key") is None
    first.wait_held(first.append("log", 1), timeout=PATIENCE)
    assert [each.value for each in second.read_journal(first.id, "log")] == [1]
    first.wait_held(first.delete_journal_seq("log"), timeout=PATIENCE)
    assert second.read_journal(first.id, "log") == []
    with pytest.raises(cg.NotFoundError, match="key"):
        first.delete_seq("key")


def test_delivery_is_proven(pair: List[Node]) -> None:
    first, second = pair
    seq = first.set_and_wait("key", "value", timeout=PATIENCE)
    entry = second.get(first.id, "key")
    assert entry is not None and entry.seq == seq
    for holders in ("majority", 2, [second.id]):
        first.wait_held(seq, holders, timeout=PATIENCE)
    with pytest.raises(cg.TimeoutError, match="2 of 3 members are present"):
        first.wait_held(seq, 3, timeout=0)
    with pytest.raises(cg.NotFoundError, match="nobody"):
        first.wait_held(seq, ["nobody"])
    with pytest.raises(cg.InvalidArgumentError, match="has not written"):
        first.wait_held(seq + 1)
    for wrong in ("most", 0, [], True):
        with pytest.raises((ValueError, TypeError)):
            first.wait_held(seq, wrong)  # type: ignore[arg-type]
