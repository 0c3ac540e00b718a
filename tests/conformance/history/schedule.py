"""One round: a cluster of real processes, with writes and faults that a seed chooses.

The choices do not depend on any answer, so a seed repeats them. It cannot repeat the timing.
"""

from __future__ import annotations

import contextlib
import itertools
import random
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from lab import Network
from support.waiting import LIMIT_SECONDS

from . import checks
from .process import LifeProcess

PORT = 4711
MEMBERS = 4
# One host is spare, for a visitor or for a member that moves.
MEMBER_HOSTS = range(1, MEMBERS + 2)
OBSERVER_HOSTS = range(MEMBERS + 2, MEMBERS + 4)
# Short faults must be enough for a death, and the cluster must heal soon. False deaths on a busy
# machine do no harm, because no check assumes that a running member is seen as alive.
SETTINGS = {
    "cluster": "history",
    "seal": "off",
    "profile": "local",
    "suspicion_silent": "1s",
    "suspicion_stalled": "1s",
    "dead_probe_interval": "200ms",
    "seed_interval": "1s",
    "join_retry_max": "500ms",
}
# Bytes of values that travel in a datagram, in several, and in a stream.
SIZES = [0, 0, 3_000, 100_000]
# Takes so long to arrive that a proof can overtake it.
LARGE = 4 << 20
PROOFS = ["set", "overwrite", "delete", "append"]
FAULTS = ["crash", "leave", "restart", "move", "pause", "partition", "restart_observer"]


class StuckError(Exception):
    """The round ends early. Its history says why."""


class Round:
    def __init__(self, network: Network, seed: int, folder: Path) -> None:
        self.network, self.folder = network, folder
        self.random = random.Random(seed)
        self.all: list[LifeProcess] = []
        self.members: list[LifeProcess] = []
        self.observers: list[LifeProcess] = []
        self.notes: list[checks.Record] = []
        self.ids = (f"m{number}" for number in itertools.count(1))
        # Ids of the members, also of one that a fault has ended for a while.
        self.names: set[str] = set()
        self.votes = itertools.count(1)

    def play(self, is_long: bool) -> list[checks.Record]:
        """Plays each fault, two at a time, and returns the history."""
        faults = FAULTS * (2 if is_long else 1)
        self.random.shuffle(faults)
        with contextlib.suppress(StuckError):
            observers = [self.start(host) for host in OBSERVER_HOSTS]
            self.replace_all()
            for process in observers:
                self.open(process, f"o{process.host}")
            self.rest()
            while faults:
                # Not the same fault twice, because the network has only one cut.
                self.scene(list(dict.fromkeys(faults[:2])), steps=16 if is_long else 5)
                del faults[:2]
            self.rest()
            self.visit()
            self.rest()
            if is_long:
                self.replace_all()
                self.rest()
        records = self.notes + [record for process in self.all for record in process.records()]
        return sorted(records, key=lambda record: record["at"])

    def note(self, kind: str, **fields: Any) -> None:
        self.notes.append({"at": time.monotonic_ns(), "kind": kind, **fields})

    # ---- processes

    def start(self, host: int) -> LifeProcess:
        process = LifeProcess(self.network, host, len(self.all) + 1, self.folder)
        self.all.append(process)
        return process

    def open(self, process: LifeProcess, name: str, former: LifeProcess | None = None) -> None:
        """Opens the node. It follows the journals from where the `former` life has stopped."""
        after = {
            record["member"]: record
            for record in (former.records() if former else [])
            if record["kind"] == "followed"
        }
        is_observer = process.host in OBSERVER_HOSTS
        bind, *seeds = (f"{self.network.address(n)}:{PORT}" for n in (process.host, *MEMBER_HOSTS))
        own = {"id": name, "bind": bind, "seeds": seeds, "observer": is_observer}
        process.id = name
        process.ask("open", {**SETTINGS, **own}, after)
        (self.observers if is_observer else self.members).append(process)

    def successor(self, host: int) -> LifeProcess:
        """A process that is ready to open its node at once."""
        process = self.start(host)
        process.ask("ready")
        return process

    def kill(self, process: LifeProcess) -> None:
        process.kill()
        (self.observers if process in self.observers else self.members).remove(process)
        self.note("ended", life=process.number, id=process.id)

    def running(self) -> list[LifeProcess]:
        return [process for process in self.members if not process.is_paused]

    def spare_host(self) -> int:
        """A host on which no member runs, nor will return."""
        last = {process.id: process.host for process in self.all if process.id in self.names}
        return min(set(MEMBER_HOSTS) - set(last.values()))

    # ---- what programs do

    def traffic(self, steps: int) -> None:
        for _ in range(steps):
            process = self.random.choice(self.running())
            self.write(process)
            action = self.random.choice(["prove", "prove", "vote", "compare"])
            if action == "prove":
                self.prove(process, self.random.choice(PROOFS))
                process.resume()
            elif action == "vote":
                self.vote(but=self.random.choice([process, None]))
            else:
                self.compare(self.random.choice(self.running() + self.observers))
            time.sleep(self.random.uniform(0, 0.1))

    def write(self, process: LifeProcess) -> None:
        choice = self.random.choice
        for _ in range(self.random.randint(1, 4)):
            key = f"table:{self.random.randrange(3)}"
            if self.random.random() < 0.25:
                process.ask("delete", key)
            else:
                process.ask("set", key, choice(SIZES), choice([None, None, None, 0.1]))
        process.ask("append", choice([1, 1, 3, 12]), self.random.random() < 0.1)

    def vote(self, but: LifeProcess | None = None) -> int:
        value = next(self.votes)
        for process in self.running():
            if process is not but:
                process.ask("vote", value)
        return value

    def prove(self, owner: LifeProcess, what: str, seconds: float = 0.15) -> bool:
        """Leaves the owner paused, so that it cannot make a false proof true before the reads."""
        others = [process for process in self.running() if process is not owner]
        named = [self.random.choice(sorted(self.names - {owner.id}))]
        holders = self.random.choice(["all", "majority", 2, 3, named])
        size = LARGE if what == "overwrite" else self.random.choice(SIZES)
        proof = owner.ask("prove", what, size, holders, seconds, then_stop=True)
        if proof:
            reads = {other.id: other.ask("read_proved", owner.id, what) for other in others}
            self.note("held", proof=proof, reads=reads)
        return bool(proof)

    def compare(self, process: LifeProcess) -> None:
        if not process.ask("compare", LIMIT_SECONDS):
            raise StuckError

    def rest(self) -> None:
        """Waits without faults until all nodes see the same. Then each proof must succeed."""
        value, end = self.vote(), time.monotonic() + LIMIT_SECONDS
        while True:
            members = {process.id: process.ask("look") for process in self.members}
            observers = {process.id: process.ask("look") for process in self.observers}
            rest = {"members": members, "observers": observers, "vote": value}
            is_settled = not any(checks.differences(rest))
            if is_settled or time.monotonic() > end:
                break
            time.sleep(0.1)
        self.note("rest", **rest)
        if not is_settled:
            raise StuckError
        for process in self.members + self.observers:
            self.compare(process)
        for what in PROOFS:
            owner = self.random.choice(self.members)
            if not self.prove(owner, what, LIMIT_SECONDS):
                self.note("unproved", id=owner.id, what=what)
                raise StuckError
            owner.resume()

    # ---- faults; each lasts until its `yield` returns

    def scene(self, faults: list[str], steps: int) -> None:
        with contextlib.ExitStack() as lasting:
            for fault in faults:
                self.note("fault", fault=fault)
                lasting.enter_context(contextlib.contextmanager(getattr(self, fault))())
                self.traffic(steps)
        self.traffic(2)

    def crash(self) -> Iterator[None]:
        """A member dies right after a proof, and returns later."""
        victim = self.random.choice(self.running())
        self.prove(victim, "overwrite")
        self.kill(victim)
        yield
        self.open(self.start(victim.host), victim.id, victim)

    def leave(self) -> Iterator[None]:
        victim = self.random.choice(self.running())
        victim.ask("leave")
        self.kill(victim)
        yield
        self.open(self.start(victim.host), victim.id, victim)

    def restart(self) -> Iterator[None]:
        """The only member that disagrees returns before the others notice its end."""
        victim = self.random.choice(self.running())
        successor = self.successor(victim.host)
        self.vote(but=victim)
        self.kill(victim)
        self.open(successor, victim.id, victim)
        yield

    def move(self) -> Iterator[None]:
        """Like a restart, but the next life begins on another host before the former ends."""
        victim = self.random.choice(self.running())
        self.vote(but=victim)
        self.open(self.start(self.spare_host()), victim.id, victim)
        time.sleep(self.random.uniform(0, 0.2))
        self.kill(victim)
        yield

    def pause(self) -> Iterator[None]:
        victim = self.random.choice(self.running())
        victim.pause()
        yield
        victim.resume()

    def partition(self) -> Iterator[None]:
        side = self.random.sample(self.members, self.random.randint(1, 2))
        side += self.random.sample(self.observers, 1)
        self.network.partition([process.host for process in side])
        yield
        self.network.heal()

    def restart_observer(self) -> Iterator[None]:
        victim = self.random.choice(self.observers)
        successor = self.successor(victim.host)
        self.kill(victim)
        self.open(successor, victim.id, victim)
        yield

    def visit(self) -> None:
        """A member comes and goes, so that the members are the same as before."""
        self.note("fault", fault="visit")
        visitor = self.start(self.spare_host())
        self.open(visitor, next(self.ids))
        self.write(visitor)
        time.sleep(0.3)
        visitor.ask("leave")
        self.kill(visitor)

    def replace_all(self) -> None:
        """Members with new ids take the addresses of all members at once."""
        self.note("fault", fault="replace_all")
        successors = [self.start(host) for host in MEMBER_HOSTS[:MEMBERS]]
        for process in list(self.members):
            self.kill(process)
        for process in successors:
            self.open(process, next(self.ids))
            self.write(process)
        self.names = {process.id for process in successors}
