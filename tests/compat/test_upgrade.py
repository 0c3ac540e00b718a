"""Processes of the current release and of today form one cluster through a rolling upgrade."""

import json

import pytest
from checkout import TODAY, run
from support.waiting import until, until_equal

pytestmark = pytest.mark.slow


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

    for name, seed in zip("abcd", "badc"):
        print(f"upgrading {name}, with the seed {seed}")
        cluster.leave(name)
        member = cluster.start(name, TODAY, seed)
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
    assert {each["id"]: each["version"] for each in listed} == {"new": new, "old": former}
