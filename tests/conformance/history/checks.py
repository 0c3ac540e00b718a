"""The promises of the library, as checks of a history.

A history has the records of all lives and of the test, ordered by the clock that they share. Each
check yields the violations that it finds, in words. None depends on how long something takes.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from itertools import islice
from typing import Any

Record = dict[str, Any]


def of(history: list[Record], *kinds: str) -> Iterator[Record]:
    return (record for record in history if record["kind"] in kinds)


def proofs(history: list[Record]) -> Iterator[str]:
    """After a proof, the holders can read that version or a newer one.

    `reads` has all other running members. One that was paused or dead all along holds nothing.
    """
    for record in of(history, "held"):
        proof = record["proof"]
        holding = {member for member, read in record["reads"].items() if holds(proof, read)}
        holding.add(proof["id"])
        wanted = proof["holders"]
        if len(holding) < wanted if isinstance(wanted, int) else not holding >= set(wanted):
            yield f"only {sorted(holding)} hold what was proved: {record}"


def holds(proof: Record, read: list[int] | None) -> bool:
    if proof["what"] == "delete":
        return read is None
    life, number = proof["stamp"]
    return read is not None and read[0] == life and read[1] >= number


def consensus(history: list[Record]) -> Iterator[str]:
    """Each member that counts has set the agreed value, and the node itself had not set another."""
    voters = defaultdict(set)
    voted = defaultdict(list)
    for record in of(history, "voting", "voted", "consensus"):
        value = record["value"]
        if record["kind"] == "voting":
            voters[value].add(record["id"])
        elif record["kind"] == "voted":
            voted[record["life"]].append(record)
        elif not voters[value] or not voters[value] >= set(record["counted"]):
            yield f"only {sorted(voters[value])} have set the agreed value: {record}"
        # Votes only grow.
        elif any(v["at"] < record["begin"] and v["value"] > value for v in voted[record["life"]]):
            yield f"the node had set another value: {record}"


def views(history: list[Record]) -> Iterator[str]:
    """Events come as added, changed and removed, have real values, and add up to `get`."""
    written = set()
    tables = defaultdict(dict)
    for record in of(history, "set", "view", "get"):
        table = tables[record["life"]]
        if record["kind"] == "get":
            if record["table"] != table:
                yield f"the events add up to {table}: {record}"
            continue
        name, stamp = record["name"], record["stamp"]
        if record["kind"] == "set":
            written.add((name, *stamp))
            continue
        last, step = table.pop(name, None), record["step"]
        if step != "REMOVED":
            table[name] = stamp
        if (name, *stamp) not in written:
            yield f"nobody has written this: {record}"
        elif (step == "ADDED") != (last is None):
            yield f"the view had {last}: {record}"
        elif step == "REMOVED" and stamp != last:
            yield f"the last delivered entry was {last}: {record}"
        elif step == "CHANGED" and stamp < last:
            yield f"the entry goes back from {last}: {record}"


def topologies(history: list[Record]) -> Iterator[str]:
    """Versions grow, nobody comes or goes unnamed, and a hash stands for one set of ids."""
    latest, sets, hashes = {}, {}, {}
    for record in of(history, "topology"):
        members = frozenset(record["members"])
        ids = frozenset(member.partition("/")[0] for member in members)
        if sets.setdefault(record["hash"], ids) != ids:
            yield f"the hash also stands for {sorted(sets[record['hash']])}: {record}"
        if hashes.setdefault(ids, record["hash"]) != record["hash"]:
            yield f"the members also have the hash {hashes[ids]}: {record}"
        last, latest[record["life"]] = latest.get(record["life"]), record
        if last is None:
            continue
        before = set(last["members"])
        if record["version"] <= last["version"]:
            yield f"the version was {last['version']} already: {record}"
        if members - before - set(record["joined"]) or before - members - set(record["left"]):
            yield f"the members were {last['members']}: {record}"


def journals(history: list[Record]) -> Iterator[str]:
    """Each entry comes once and in order, also across restarts, and each loss has its mark."""
    followed, deleted = {}, set()
    for record in of(history, "open", "journal deleted", "followed"):
        if record["kind"] == "open":
            followed[record["life"]] = dict(record["after"])
            continue
        if record["kind"] == "journal deleted":
            deleted.add((record["life"], record["last"]))
            continue
        lasts, member, (life, number) = followed[record["life"]], record["member"], record["stamp"]
        last, lasts[member] = lasts.get(member, [0, 0]), record["stamp"]
        is_next = number == (last[1] + 1 if life == last[0] else 1)
        if record["stamp"] <= last:
            yield f"the reader had {last} already: {record}"
        elif not is_next and not record["gap"]:
            yield f"the loss behind {last} has no mark: {record}"
        elif is_next and record["gap"] and life == last[0] and tuple(last) not in deleted:
            yield f"nothing is lost behind {last}: {record}"


def rests(history: list[Record]) -> Iterator[str]:
    """Without faults, members and observers come to see the cluster as it is."""
    for record in of(history, "rest"):
        yield from differences(record)
    for record in of(history, "unproved"):
        yield f"no proof comes although all members run: {record}"


def differences(rest: Record) -> Iterator[str]:
    """Compares what each node sees with what the running members have themselves."""
    owners = rest["members"]
    members = sorted(look["self"] for look in owners.values())
    table = {
        name: stamp
        for owner, look in owners.items()
        for name, stamp in look["table"].items()
        if name.startswith(f"{owner} ")
    }
    ends = {owner: look["appended"] for owner, look in owners.items() if look["appended"][1]}
    for node, look in {**owners, **rest["observers"]}.items():
        for what, seen, true in [
            ("members", look["members"], members),
            ("topology", look["topology"], members),
            ("version of the last TOPOLOGY event", look["announced"], look["version"]),
            ("entries", look["table"], table),
            ("ends of journals", {owner: look["followed"].get(owner) for owner in ends}, ends),
            ("consensus", look["agreed"], rest["vote"]),
        ]:
            if seen != true:
                yield f"{what} at {node}: {seen}, not {true}"


ALL = [proofs, consensus, views, topologies, journals, rests]


def violations(history: list[Record]) -> list[str]:
    """The first few of each check, because one fault may cause hundreds."""
    return [f"{check.__name__}: {text}" for check in ALL for text in islice(check(history), 4)]
