"""Members of a release and of today form one cluster, as processes, through a rolling upgrade."""

import contextlib
import json
import sys

import pytest
from lab import Process
from support.waiting import until, until_equal

from checkout import HERE, PATIENCE_SECONDS, TODAY, run

pytestmark = pytest.mark.slow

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
        text = "\n".join(f"{key}={value}" for key, value in {"id": name, **settings}.items())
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
        # A release cannot set such a name, but must read it and pass it on.
        self.tags[name] = {"who": name, **({LABEL: "a"} if version == TODAY else {})}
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
        settings = {**self.settings, "seeds": self.members[seed].address()}
        words = [f"--setting={name}={value}" for name, value in settings.items()]
        entries = json.loads(run(version.command, *words, "--json", "get", "agreed"))
        assert {each["member"]: each["value"] for each in entries} == dict.fromkeys(
            self.members, self.round
        )


@pytest.fixture(params=["plain", "sealed"])
def cluster(request, release):
    sealed = {"seal": "require", "keys_file": release / "stored/keys.txt"}
    with contextlib.ExitStack() as stack:
        yield Cluster(stack, sealed if request.param == "sealed" else {})


def test_rolling_upgrade_loses_nothing(cluster, old):
    cluster.start("a", old)
    for name in "bcd":
        cluster.start(name, old, seed="a")
    cluster.check_data()
    cluster.check_sizes(cluster)
    for text in ("one", "two"):
        cluster.members["d"].append("journal", text)
    cluster.everywhere("the journal", lambda at: len(at.journal("d", 0)), 2)
    [position, _], last = cluster.members["a"].journal("d", 0)

    # b gets only the new library, as a program does when the system's package is updated.
    steps = {"a": TODAY, "b": TODAY._replace(root=old.root), "c": TODAY, "d": TODAY}
    for (name, version), seed in zip(steps.items(), "badc"):
        print(f"upgrading {name}, with the seed {seed}")
        cluster.leave(name)
        member = cluster.start(name, version, seed)
        cluster.check_sizes([member])
        cluster.check_data()
        if name != "d":
            until_equal("the stored position", lambda at=member: at.journal("d", position), [last])
        if name == "b":
            cluster.check_bans(banner="a", lifter="c", victim="d")
            cluster.check_bans(banner="c", lifter="a", victim="b")
            cluster.check_command(old, seed="a")
            cluster.check_command(TODAY, seed="c")

    print("going back to the release at a")
    position = cluster.members["d"].append("journal", "new")
    cluster.leave("a")
    member = cluster.start("a", old, seed="d")
    cluster.check_sizes([member])
    cluster.check_data()
    until_equal("the new journal", lambda: member.journal("d", 0), [[position, "new"]])
    cluster.check_health()


def test_old_and_new_member_find_their_states_equal(cluster, old):
    """Two members, so that each comparison is one between the versions."""
    cluster.start("old", old)
    cluster.start("new", TODAY, seed="old")
    cluster.check_data()
    cluster.check_rest()


def test_crashes_are_found_across_versions(cluster, old):
    cluster.start("new", TODAY)
    for name, version in {"old": old, "old victim": old, "new victim": TODAY}.items():
        cluster.start(name, version, seed="new")
    cluster.crash("old victim")
    cluster.crash("new victim")
    cluster.check_data()
    cluster.check_health()


def test_members_lists_the_version_of_each_member(cluster, old):
    """The command asks the old member, which relays the version and hides it from its program."""
    member = cluster.start("old", old)
    cluster.start("new", TODAY, seed="old")
    until("the version at the old member", lambda: "new" in member.holders("cluster:version"))
    assert not [key for _, _, key in member.events() if key]

    settings = {**cluster.settings, "seeds": member.address()}
    words = [f"--setting={name}={value}" for name, value in settings.items()]
    listed = json.loads(run(TODAY.command, *words, "--json", "members"))
    new, former = (run(each.command, "--version").split()[-1] for each in (TODAY, old))
    # Builds of 0.1.0 publish no version.
    wanted = {"new": new, "old": None if former == "0.1.0" else former}
    assert {each["id"]: each["version"] for each in listed} == wanted
