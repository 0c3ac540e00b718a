"""Scenarios about snapshots of members, and about the keys of a sealed cluster (README.md)."""

from __future__ import annotations

import base64
import hashlib
import itertools
import pathlib
import subprocess
import time

from netns.cluster import BUILD, PORT, Lab, Peer
from support.waiting import until

SEED = f"10.0.0.1:{PORT}"
# Longer than the library needs to notice a pause, which gives the process a later salt.
PAUSE_SECONDS = 1.5


def keys_with_one_id() -> tuple[str, str]:
    """Two keys whose public ids are equal."""
    keys = (n.to_bytes(32, "little") for n in itertools.count())
    first, second = itertools.islice((k for k in keys if hashlib.sha256(k).digest()[0] == 7), 2)
    return base64.b64encode(first).decode(), base64.b64encode(second).decode()


OLD, NEW = keys_with_one_id()


class Snapshots(Lab):
    """A lab whose hosts from the third on all start the same life."""

    def __init__(self, name: str, **settings: str) -> None:
        super().__init__(name, 4, seeds=SEED, **settings)
        self.preloaded = BUILD / f"{name}.so"
        source = pathlib.Path(__file__).with_name("same_start.c")
        subprocess.run(["cc", "-shared", "-fPIC", "-o", self.preloaded, source], check=True)

    def within(self, host: int) -> list[str]:
        same = ["env", f"LD_PRELOAD={self.preloaded}"] if host >= 3 else []
        return [*super().within(host), *same]


def all_read(peers: list[Peer], value: str) -> None:
    until(f"all read {value}", lambda: all(p.ask("get", "vm", "v") == value for p in peers))


def play_snapshots(lab: Snapshots) -> None:
    others = [lab.open(1), lab.open(2)]
    first = lab.open(3, "vm")
    lab.whole()
    first.ask("set", "v", "lost")
    for _ in range(2):
        first.pause()
        time.sleep(PAUSE_SECONDS)
        first.resume()
        lab.exchange([*others, first], f"{time.monotonic()}")
    with lab.step("the member goes back to its start, and what it writes then arrives"):
        first.kill()
        since = time.monotonic()
        restored = lab.open(3, "vm")
        restored.ask("set", "v", "restored")
        all_read(others, "restored")
        lab.figure(f"{lab.name}: read again after {time.monotonic() - since:.1f} s")
        lab.whole()
        assert not others[0].told("restarted"), "it must be the same life"
    with lab.step("a copy on another host ends and says why; the original stays"):
        copy = Peer(lab, 4, "vm", {"id": "vm", **lab.settings})
        copy.refuses("set", "v", "copy")
        until("the copy has ended", lambda: copy.texts("warning", "clone of the one at 10.0.0.3"))
        assert copy.refuses("set", "v", "late")
        restored.ask("set", "v", "original")
        all_read(others, "original")
        lab.whole()


def snapshots_plain() -> Lab:
    """A member is restored from a snapshot, and then runs twice."""
    with Snapshots("vm") as lab:
        play_snapshots(lab)
    return lab


def snapshots_sealed() -> Lab:
    """The same in a sealed cluster."""
    with Snapshots("vmsealed", keys=OLD, seal="require") as lab:
        play_snapshots(lab)
    return lab


def rotation() -> Lab:
    """A cluster with an observer is sealed, and changes to a key with the id of the former one."""
    with Lab("rotation", 4, seeds=SEED, keys=f"{OLD},{OLD}", seal="accept") as lab:
        members = [lab.open(1), lab.open(2)]
        lab.whole()
        observer = lab.open(4, "reader", observer="on", seal="off")
        until("the observer is served", lambda: observer.ask("synced"))
        server = members[0]

        def step(peers: list[Peer], name: str, value: str) -> None:
            for peer in peers:
                until(
                    f"{peer.id} adopts {name}", lambda p=peer: not p.refuses("change", name, value)
                )

        with lab.step("a plain observer counts, and holds up seal=require"):
            assert server.ask("metrics")["members_unsealed"] == 1
            assert "reader" in server.refuses("change", "seal", "require")
            step([observer], "seal", "accept")
            step(members, "seal", "require")
        with lab.step("a newcomer whose first key is the new one joins"):
            members.append(lab.open(3, keys=f"{NEW},{OLD}", seal="require"))
            lab.whole(peers=members)
        with lab.step("the old key stays while the observer has no other"):
            assert "h2" in server.refuses("change", "keys", NEW)
            step(members, "keys", f"{NEW},{OLD}")
            assert "reader" in server.refuses("change", "keys", NEW)
            step([observer], "keys", f"{NEW},{OLD}")
            step([*members, observer], "keys", NEW)
        lab.exchange(members, "rotated")
        until("the observer reads", lambda: observer.ask("get", "h3", "mark") == "rotated")
        assert not any(peer.told("dead") for peer in members)
    return lab


ALL = [snapshots_plain, snapshots_sealed, rotation]
