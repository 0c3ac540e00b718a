"""Members of a release and of today take part in the same election, roster and shared values."""

import pytest
from checkout import PATIENCE_SECONDS
from support.waiting import until, until_equal

pytestmark = pytest.mark.slow


def start(cluster, name, version):
    member = cluster.start(name, version, next(iter(cluster.members), None))
    member.wait_synced(PATIENCE_SECONDS)
    return member


def elected(cluster):
    """Waits until exactly one member leads and all name it. Returns its id and its term."""
    found = {}

    def is_agreed():
        found.clear()
        found.update({member.name: term for member in cluster if (term := member.term())})
        return len(found) == 1 and {member.leader("cron") for member in cluster} == found.keys()

    until("one leader", is_agreed)
    return found.popitem()


def test_leases_are_granted_and_taken_over_across_versions(cluster, versions):
    first, second = versions
    for name in "ab":
        start(cluster, name, first).stand("cron", 2)
    leader, term = elected(cluster)

    # From here on, each quorum has a candidate of each version.
    [follower] = cluster.members.keys() - {leader}
    start(cluster, "c", second).stand("cron", 2)
    cluster.crash(follower)

    def lease_frames():
        metrics = cluster.members["c"].metrics()
        return metrics["frames_sent_lease"] + metrics["frames_sent_lease_answer"]

    # Enough rounds that no lease from before the crash is left.
    before = lease_frames()
    until("several lease rounds", lambda: lease_frames() > before + 10)
    _, mixed_term = elected(cluster)
    assert mixed_term >= term

    start(cluster, "d", second).stand("cron", 2)
    last, last_term = elected(cluster)
    cluster.crash(leader)
    successor, final_term = elected(cluster)
    assert successor in "cd"
    assert final_term > last_term if last == leader else final_term >= last_term
    cluster.check_health()


def admit(cluster, name, version):
    start(cluster, name, version).set("member", name)
    check_roster(cluster)


def check_roster(cluster):
    cluster.everywhere("the roster", lambda at: at.roster(), sorted(cluster.members))


def test_roster_admits_drops_and_excludes_across_versions(cluster, versions):
    first, second = versions
    cluster.settings.update(roster_key="member", roster_timeout="3s", roster_join_timeout="0ms")
    for name, version in {"a": first, "b": first, "c": second, "d": second, "e": second}.items():
        admit(cluster, name, version)
    cluster.crash("e")
    check_roster(cluster)

    # Dropping a paused member takes three of the four votes, so both versions must agree.
    paused = cluster.members.pop("d")
    cluster.crashed.add("d")
    paused.process.pause()
    check_roster(cluster)
    paused.process.resume()
    until("the exclusion", lambda: "GOSSIP_ERR_EXCLUDED" in paused.roster())
    paused.end()
    cluster.status("d", "DEAD")

    for gone, new in {"a": "f", "b": "g"}.items():
        admit(cluster, new, second)
        cluster.leave(gone)
        check_roster(cluster)


def check_shared(cluster, wanted):
    for key, value in wanted.items():
        cluster.everywhere(f"the shared {key}", lambda at, key=key: at.get_shared(key), value)


def test_shared_values_outlive_all_members_of_their_version(cluster, versions):
    first, second = versions
    a, b, c = start(cluster, "a", first), start(cluster, "b", first), start(cluster, "c", second)
    for key in ("kept", "replaced", "deleted"):
        a.share(key, "one")
    b.share("crashed", "one")
    wanted = {key: ["a", "one"] for key in ("kept", "replaced", "deleted")}
    wanted["crashed"] = ["b", "one"]
    check_shared(cluster, wanted)

    c.share("replaced", "two")
    c.unshare("deleted")
    wanted.update(replaced=["c", "two"], deleted=None)
    check_shared(cluster, wanted)
    b.share("replaced", "three")
    wanted["replaced"] = ["b", "three"]
    check_shared(cluster, wanted)

    cluster.leave("a")
    cluster.crash("b")
    for key in wanted:
        until_equal(f"the heir of {key}", lambda key=key: c.holders(f"cluster:={key}"), ["c"])
    start(cluster, "d", second)
    start(cluster, "e", first)
    check_shared(cluster, wanted)
    cluster.check_health()
