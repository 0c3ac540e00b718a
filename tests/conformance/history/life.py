"""One life of a node: executes commands and records what the Python binding answers.

    life.py NUMBER FILE

A command is a line with the name of a method of `Life` and its arguments, as JSON. So is its
answer. FILE gets the records.

Each value begins with a *stamp*: the number of its life, and a number that grows in that life. So
the checks know a version without trusting the sequence numbers of the library.
"""

from __future__ import annotations

import contextlib
import itertools
import json
import os
import select
import signal
import sys
import threading
import time
from typing import Any

from cluster_gossip import Change, Entry, Kind, Member, MemberStatus, Node, errors

# Pause between two looks at the events. Changes of one burst are conflated meanwhile.
PAUSE_SECONDS = 0.02
# So few that a reader behind a fault loses entries.
KEEP = 8
# Events of members that cannot mean that the member was absent.
STAYING = Kind.MEMBER_SUSPECTED | Kind.MEMBER_RESTARTED | Kind.MEMBER_UPDATED


def stamp(entry: Entry | Change | None) -> list[int] | None:
    return None if entry is None else [int(word) for word in entry.value[:40].split()[:2]]


def lives(members: list[Member]) -> list[str]:
    return sorted(f"{member.id}/{member.generation}" for member in members)


class Life:
    def __init__(self, number: int, path: str) -> None:
        self.number = number
        self.file = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND)
        self.counter = itertools.count(1)
        self.appended = 0
        self.feeds: list[Any] = []
        # What the events add up to.
        self.table: dict[str, Any] = {}
        self.followed: dict[str, Any] = {}
        self.agreed = None

    def note(self, kind: str, **fields: Any) -> dict[str, Any]:
        """Writes a record without a buffer, so that it outlasts a kill."""
        record = {"at": time.monotonic_ns(), "life": self.number, "id": self.id, "kind": kind}
        record.update(fields)
        os.write(self.file, json.dumps(record).encode() + b"\n")
        return record

    def value(self, number: int, size: int) -> str:
        return f"{self.number} {number} ".ljust(size, "x")

    def ready(self) -> None:
        """Answers as soon as the process has started."""

    def open(self, settings: dict[str, Any], after: dict[str, Any]) -> None:
        """`after` has position and stamp of the last entry that a former life has followed."""
        self.id = settings["id"]
        self.followed = {member: last["stamp"] for member, last in after.items()}
        self.note("open", after=self.followed)
        node = self.node = Node(**settings)
        positions = {member: last["position"] for member, last in after.items()}
        self.feeds = [
            (node.changes(prefix="table:", view=True), self.on_entry),
            (node.changes(kinds=Kind.TOPOLOGY), self.on_topology),
            (node.follow("journal", positions), self.on_appended),
        ]
        self.announced = node.topology().version
        threading.Thread(target=self.watch_votes, daemon=True).start()

    def leave(self) -> None:
        self.feeds = []
        self.node.leave()

    # ---- events

    def take_events(self) -> None:
        # A node fails when its next life begins on another host.
        with contextlib.suppress(errors.FailedError):
            for feed, handle in self.feeds:
                while changes := feed.take(0):
                    for change in changes:
                        if change.kind != Kind.INITIAL_DONE:
                            handle(change)

    def on_entry(self, change: Change) -> None:
        name, step = f"{change.member} {change.key}", change.view.name
        self.note("view", name=name, step=step, stamp=stamp(change))
        self.table[name] = stamp(change)
        if step == "REMOVED":
            del self.table[name]

    def on_topology(self, change: Change) -> None:
        topology = change.topology
        self.announced = topology.version
        lists = {name: lives(getattr(topology, name)) for name in ("members", "joined", "left")}
        self.note("topology", version=topology.version, hash=topology.hash, **lists)

    def on_appended(self, change: Change) -> None:
        fields = {"member": change.member, "stamp": stamp(change), "position": change.seq}
        self.note("followed", gap=change.gap, **fields)
        self.followed[change.member] = stamp(change)

    def watch_votes(self) -> None:
        """Records each consensus, with the members that were present all through its wait."""
        node = self.node
        consensus, events = node.consensus("vote"), node.changes(kinds=Kind.MEMBERS)
        last = None
        with contextlib.suppress(errors.FailedError, errors.LeftError):
            while True:
                begin, before = time.monotonic_ns(), self.present()
                try:
                    self.agreed = consensus.wait(10 * PAUSE_SECONDS).value
                except errors.TimeoutError:
                    self.agreed = None
                counted = before & self.present()
                while changes := events.take(0):
                    # A conflated event may hide a death.
                    counted -= {c.member for c in changes if c.conflated > 1 or c.kind & ~STAYING}
                if self.agreed is not None and (self.agreed, counted) != last:
                    self.note("consensus", begin=begin, value=self.agreed, counted=sorted(counted))
                last = self.agreed, counted
                if self.agreed is not None:
                    time.sleep(PAUSE_SECONDS)

    def present(self) -> set[str]:
        counting = (MemberStatus.ALIVE, MemberStatus.SUSPECT)
        return {member.id for member in self.node.members() if member.status in counting}

    # ---- writes

    def set(self, key: str, size: int, ttl: float | None = None) -> int:
        self.written = next(self.counter)
        self.note("set", name=f"{self.id} {key}", stamp=[self.number, self.written])
        return self.node.set(key, self.value(self.written, size), ttl)

    def delete(self, key: str) -> None:
        with contextlib.suppress(errors.NotFoundError):
            self.node.delete(key)

    def append(self, count: int, is_anew: bool = False) -> int:
        if is_anew and self.appended:
            self.note("journal deleted", last=self.appended)
            self.node.delete_journal("journal")
        for _ in range(count):
            self.appended += 1
            position = self.node.append("journal", self.value(self.appended, 0), KEEP)
        return position

    def vote(self, value: int) -> None:
        self.note("voting", value=value)
        self.node.set("vote", value)
        self.note("voted", value=value)

    # ---- proofs of delivery

    def prove(self, what: str, size: int, holders: Any, seconds: float) -> dict[str, Any] | None:
        """Writes, and waits for holders. Returns the record of the proof, if there is one."""
        if what == "append":
            seq, number = self.append(1), self.appended
        else:
            seq, number = self.set("proved", size if what == "set" else 0), self.written
        if what == "overwrite":
            self.set("proved", size)
        elif what == "delete":
            # So that the holders have something to delete.
            self.wait_held(seq, holders, seconds)
            seq = self.node.delete_seq("proved")
        version, present = self.node.topology().version, self.present()
        if not self.wait_held(seq, holders, seconds):
            return None
        if self.node.topology().version != version:
            # Nobody knows of which members the library has taken all, or the majority.
            present = {self.id}
        if holders == "majority":
            holders = len(present) // 2 + 1
        elif holders == "all":
            holders = sorted(present)
        return self.note("proof", what=what, stamp=[self.number, number], holders=holders)

    def wait_held(self, seq: int, holders: Any, seconds: float) -> bool:
        try:
            self.node.wait_held(seq, holders, seconds)
        except errors.TimeoutError, errors.NotFoundError:
            return False
        return True

    def read_proved(self, owner: str, what: str) -> list[int] | None:
        if what == "append":
            return stamp((self.node.read_journal(owner, "journal") or [None])[-1])
        return stamp(self.node.get(owner, "proved", departed=True))

    # ---- comparisons

    def read_table(self) -> dict[str, Any]:
        return {f"{each.member} {each.key}": stamp(each) for each in self.node.entries("table:")}

    def compare(self, seconds: float) -> bool:
        """Records `get` once the events add up to it. No write can repair them meanwhile."""
        end = time.monotonic() + seconds
        while True:
            self.take_events()
            table = self.read_table()
            if table == self.table or time.monotonic() > end:
                self.note("get", table=table)
                return table == self.table
            time.sleep(PAUSE_SECONDS)

    def look(self) -> dict[str, Any]:
        """What this node has and what it sees, to compare with the other nodes."""
        self.take_events()
        topology = self.node.topology()
        return {
            "self": lives([self.node.me])[0],
            "members": lives(self.node.members()),
            "topology": lives(topology.members),
            "version": topology.version,
            "announced": self.announced,
            "table": self.read_table(),
            "appended": [self.number, self.appended],
            "followed": self.followed,
            "agreed": self.agreed,
        }


def main() -> None:
    life = Life(int(sys.argv[1]), sys.argv[2])
    while True:
        life.take_events()
        if not select.select([sys.stdin], [], [], PAUSE_SECONDS)[0]:
            continue
        line = sys.stdin.readline()
        if not line:
            return
        command = json.loads(line)
        print(json.dumps(getattr(life, command["name"])(*command["arguments"])), flush=True)
        if command["then_stop"]:
            os.kill(os.getpid(), signal.SIGSTOP)


if __name__ == "__main__":
    # The test sees a process that has ended, but no thread.
    threading.excepthook = lambda failure: (sys.excepthook(*failure[:3]), os._exit(1))
    main()
