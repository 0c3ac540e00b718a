"""The roster."""

import asyncio

import cluster_gossip as cg
import pytest
from conftest import PATIENCE, Open


def test_member_is_admitted_and_then_excluded(open_node: Open) -> None:
    first = open_node(id="a", roster_key="worker")
    with pytest.raises(cg.TimeoutError):
        first.next_roster(timeout=0)
    first.set("worker", "one")
    roster = first.next_roster(timeout=PATIENCE)
    second = open_node(first, id="b", roster_key="worker")
    second.set("worker", "two")
    while len(roster.entries) < 2:
        roster = asyncio.run(first.next_roster_async(roster.version, PATIENCE))
    assert [(entry.member, entry.value) for entry in roster.entries] == [("a", "one"), ("b", "two")]
    version = second.next_roster(timeout=PATIENCE).version
    second.delete("worker")
    with pytest.raises(cg.ExcludedError):
        while True:
            version = second.next_roster(version, PATIENCE).version
