"""Each check of histories accepts a true history, and finds each kind of violation in it."""

from __future__ import annotations

import copy
from typing import Any

import pytest
from history import checks


def proof(what: str, holders: Any, **reads: Any) -> checks.Record:
    proved = {"id": "a", "what": what, "stamp": [1, 5], "holders": holders}
    return {"kind": "held", "proof": proved, "reads": reads}


def event(step: str, number: int) -> checks.Record:
    return {"kind": "view", "name": "a k", "step": step, "stamp": [1, number]}


def topology(version: int, members: str, joined: str, left: str) -> checks.Record:
    lists = {"members": list(members), "joined": list(joined), "left": list(left)}
    return {"kind": "topology", "version": version, "hash": members, **lists}


def followed(life: int, number: int, gap: bool = False) -> checks.Record:
    return {"kind": "followed", "member": "a", "stamp": [life, number], "gap": gap}


def look(name: str) -> checks.Record:
    return {
        "self": f"{name}/1",
        "members": ["a/1"],
        "topology": ["a/1"],
        "version": 3,
        "announced": 3,
        "table": {"a k": [1, 2]},
        "appended": [1, 4],
        "followed": {"a": [1, 4]},
        "agreed": 7,
    }


TRUE = {
    "named": proof("set", ["b"], b=[1, 5], c=None),
    "counted": proof("overwrite", 3, b=[1, 6], c=[1, 5]),
    "deleted": proof("delete", ["b"], b=None),
    "a votes": {"kind": "voting", "id": "a", "value": 1},
    "b votes": {"kind": "voting", "value": 1},
    "b has voted again": {"kind": "voted", "at": 20, "value": 2},
    "agreed": {"kind": "consensus", "begin": 10, "value": 1, "counted": ["a", "b"]},
    "first set": {"kind": "set", "name": "a k", "stamp": [1, 1]},
    "second set": {"kind": "set", "name": "a k", "stamp": [1, 2]},
    "third set": {"kind": "set", "name": "a k", "stamp": [1, 3]},
    "added": event("ADDED", 2),
    "changed": event("CHANGED", 3),
    "removed": event("REMOVED", 3),
    "get": {"kind": "get", "table": {}},
    "first topology": topology(1, "ab", "ab", ""),
    "topology": topology(3, "ac", "c", "b"),
    "same topology": topology(5, "ac", "", ""),
    "open": {"kind": "open", "after": {"a": [1, 2]}},
    "next": followed(1, 3),
    "behind a loss": followed(1, 9, gap=True),
    "next life": followed(2, 1),
    "rest": {"kind": "rest", "members": {"a": look("a")}, "observers": {"o": look("o")}, "vote": 7},
}


def seen(**fields: Any) -> checks.Record:
    return {"observers": {"o": {**look("o"), **fields}}}


# The record to change, its wrong fields, and a part of the violation.
VIOLATIONS = [
    ("named", {"reads": {"b": [1, 4], "c": [1, 5]}}, "proofs: only ['a', 'c']"),
    ("named", {"reads": {"b": [0, 9]}}, "proofs: only ['a']"),
    ("named", {"reads": {}}, "proofs: only ['a']"),
    ("counted", {"reads": {"b": [1, 6], "c": None}}, "proofs: only ['a', 'b']"),
    ("deleted", {"reads": {"b": [1, 5]}}, "proofs: only ['a']"),
    ("agreed", {"counted": ["a", "b", "c"]}, "consensus: only ['a', 'b']"),
    ("agreed", {"value": 9, "counted": []}, "consensus: only []"),
    ("agreed", {"begin": 30}, "consensus: the node had set another"),
    ("added", {"stamp": [1, 0]}, "views: nobody has written"),
    ("added", {"step": "CHANGED"}, "views: the view had None"),
    ("changed", {"step": "ADDED"}, "views: the view had [1, 2]"),
    ("changed", {"stamp": [1, 1]}, "views: the entry goes back"),
    ("removed", {"stamp": [1, 2]}, "views: the last delivered entry"),
    ("removed", {"kind": "lost"}, "views: the events add up to {'a k'"),
    ("get", {"table": {"a k": [1, 3]}}, "views: the events add up to {}"),
    ("topology", {"version": 1}, "topologies: the version was 1"),
    ("topology", {"joined": []}, "topologies: the members were"),
    ("topology", {"left": []}, "topologies: the members were"),
    ("topology", {"hash": "ab"}, "topologies: the hash also stands"),
    ("same topology", {"hash": "other"}, "topologies: the members also have"),
    ("next", {"stamp": [1, 2]}, "journals: the reader had [1, 2]"),
    ("next", {"gap": True}, "journals: nothing is lost"),
    ("behind a loss", {"gap": False}, "journals: the loss behind [1, 3]"),
    ("next life", {"stamp": [2, 2]}, "journals: the loss behind [1, 9]"),
    ("next life", {"stamp": [0, 10]}, "journals: the reader had [1, 9]"),
    ("rest", {"kind": "unproved"}, "rests: no proof comes"),
    ("rest", seen(members=["a/1", "ghost/1"]), "rests: members at o"),
    ("rest", seen(topology=[]), "rests: topology at o"),
    ("rest", seen(announced=1), "rests: version of the last TOPOLOGY event at o"),
    ("rest", seen(table={"a k": [1, 1]}), "rests: entries at o"),
    ("rest", seen(followed={"a": [1, 3]}), "rests: ends of journals at o"),
    ("rest", seen(agreed=None), "rests: consensus at o"),
]


def violations(records: dict[str, checks.Record]) -> list[str]:
    return checks.violations([{"life": 2, "id": "b", **record} for record in records.values()])


def test_true_history_has_no_violation() -> None:
    assert violations(TRUE) == []


@pytest.mark.parametrize(("name", "wrong", "expected"), VIOLATIONS)
def test_violation_is_found(name: str, wrong: checks.Record, expected: str) -> None:
    records = copy.deepcopy(TRUE)
    records[name].update(wrong)
    assert any(text.startswith(expected) for text in violations(records)), violations(records)
