"""A cluster of processes, each of which runs the current release or the working tree."""

import json
import sys

from checkout import HERE, PATIENCE_SECONDS, run
from lab import Process
from support.waiting import until_equal

# Size in bytes, and whether it can be compressed: a datagram, a stream, and parts of a value.
VALUES = {"small": (10, False), "medium": (10_000, False), "large": (1_500_000, False)}
VALUES["compressible"] = (1_500_000, True)
# Packets that are under way when a member joins or leaves. Members of one version drop them too.
HARMLESS_DROPS = ("dropped_not_me", "dropped_not_member", "dropped_unknown_sender")
LABEL = "topology.kubernetes.io/" + "z" * 63


class Member:
    """A process of member.py. Its attributes are the calls."""

    def __init__(self, name, version, settings):
        self.name = name
        settings = {"id": name, **version.settings, **settings}
        text = "\n".join(f"{key}={value}" for key, value in settings.items())
        env = {**version.environment(), "PYTHONPATH": str(version.root / "bindings/python/src")}
        self.process = Process([sys.executable, HERE / "member.py", text], name, env=env)

    def __getattr__(self, function):
        def call(*arguments):
            return json.loads(self.process.request(json.dumps([function, *arguments])))

        return call

    def end(self):
        self.process.close()


class Cluster:
    def __init__(self, stack, settings):
        self.stack, self.members, self.crashed, self.round = stack, {}, set(), 0
        self.tags, self.harmless = {}, set(HARMLESS_DROPS)
        # Members compare the hashes of their entries often, so that the test sees it.
        often = {"content_interval": "1s", "heartbeat_interval": "100ms"}
        self.settings = {"cluster": "shop", "bind": "127.0.0.1:0", **often, **settings}

    def __iter__(self):
        return iter(self.members.values())

    def everywhere(self, what, probe, wanted=True):
        for member in self:
            until_equal(f"{what}, at {member.name}", lambda member=member: probe(member), wanted)

    def status(self, name, wanted):
        self.everywhere(f"{name} is {wanted}", lambda at: at.members().get(name), wanted)

    def event(self, *wanted):
        self.everywhere(f"the event {wanted}", lambda at: list(wanted) in at.events())

    def start(self, name, version, seed=None):
        seeds = self.members[seed].address() if seed else ""
        self.tags[name] = {"who": name, LABEL: "a"}
        tags = ",".join(f"{tag}={value}" for tag, value in self.tags[name].items())
        settings = {**self.settings, "seeds": seeds, "tags": tags}
        self.members[name] = member = Member(name, version, settings)
        self.stack.callback(member.end)
        for each in self.members:
            self.status(each, "ALIVE")
        self.everywhere("tags", lambda at: at.tags(), {n: self.tags[n] for n in self.members})
        return member

    def leave(self, name):
        self.check_health()
        member = self.members.pop(name)
        member.leave()
        member.end()
        self.status(name, "LEFT")
        self.event("MEMBER_LEFT", name, "")

    def crash(self, name):
        self.check_health()
        self.crashed.add(name)
        self.members.pop(name).end()
        self.status(name, "DEAD")
        self.event("MEMBER_DEAD", name, "")

    def check_health(self):
        snapshots = [(member, member.metrics()) for member in self]
        # Each pause rotates the sender's salt, and receivers accept only the last two. If a stream
        # overtakes datagrams across two pauses, they count as replays, within one version too.
        if any(member.metrics()["pauses"] >= 2 for member in self):
            self.harmless.add("dropped_replayed")
        for member, metrics in snapshots:
            drops = {k: v for k, v in metrics.items() if k.startswith("dropped_") and v}
            assert drops.keys() <= self.harmless, f"{member.name} has dropped {drops}"
            assert not metrics["content_differences"], f"{member.name} finds other content"
            dead = {name for kind, name, _ in member.events() if kind == "MEMBER_DEAD"}
            assert dead <= self.crashed, f"{member.name} has declared {dead} dead"

    def check_data(self):
        """Each member writes, and all others read."""
        self.round += 1
        key = f"round {self.round}"
        wanted = {member.name: {"by": [member.name]} for member in self}
        for member in self:
            member.set_and_wait(key, wanted[member.name], "all", PATIENCE_SECONDS)
            assert all(member.name in other.get(key) for other in self), "held, but not there"
            self.event("ENTRY_CHANGED", member.name, key)
        self.everywhere("values", lambda at: at.get(key), wanted)
        for member in self:
            member.delete(key)
            member.set("short", 1, 0.2)
            member.set("agreed", self.round)
            member.set_statistic("round", self.round)
            self.event("ENTRY_DELETED", member.name, key)
        self.everywhere("deleted and expired entries", lambda at: at.get(key) | at.get("short"), {})
        self.everywhere("consensus", lambda at: at.agreed(), self.round)
        numbers = {name: {"round": self.round} for name in self.members}
        self.everywhere("heartbeats", lambda at: at.heartbeats(), numbers)
        until_equal("one topology", lambda: len({member.topology() for member in self}), 1)

    def check_sizes(self, writers):
        """Reads the large values of all members, of which `writers` write theirs now."""
        for key, form in VALUES.items():
            for member in writers:
                member.set_bytes(key, *form)
            wanted = {member.name: member.get(key)[member.name] for member in self}
            self.everywhere(f"the {key} values", lambda at, key=key: at.get(key), wanted)

    def check_bans(self, banner, lifter, victim):
        self.members[banner].ban(victim, "why", 3600)
        self.status(victim, "BANNED")
        self.everywhere("the ban", lambda at: [b[:3] for b in at.bans()], [[victim, banner, "why"]])
        self.members[lifter].unban(victim)
        self.status(victim, "ALIVE")

    def check_rest(self):
        """Waits until members have compared digests and contents without anything new."""
        for name in ("exchanges_equal", "frames_received_content_rows"):
            before = {member.name: member.metrics()[name] for member in self}
            self.everywhere(name, lambda at, n=name, b=before: at.metrics()[n] > b[at.name] + 1)
        self.check_health()

    def check_command(self, version, seed):
        """The command reads as an observer."""
        settings = {**self.settings, **version.settings, "seeds": self.members[seed].address()}
        words = [f"--setting={name}={value}" for name, value in settings.items()]
        entries = json.loads(run(version.command, *words, "--json", "get", "agreed"))
        assert {each["member"]: each["value"] for each in entries} == dict.fromkeys(
            self.members, self.round
        )
