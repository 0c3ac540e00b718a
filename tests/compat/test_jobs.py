"""Owners, leaders and shared values work while members of a release are in the cluster."""

import contextlib

import pytest
from support.waiting import until, until_equal

from checkout import PATIENCE_SECONDS, RELEASES, TODAY
from test_coordination import COORDINATING
from test_upgrade import Cluster, Member

pytestmark = pytest.mark.slow


@pytest.fixture(params=["plain", "sealed"])
def cluster(request, release):
    sealed = {"seal": "require", "keys_file": release / "stored/keys.txt"}
    with contextlib.ExitStack() as stack:
        yield Cluster(stack, sealed if request.param == "sealed" else {})


def start_new(cluster, name, seed):
    member = cluster.start(name, TODAY, seed)
    member.wait_synced(PATIENCE_SECONDS)
    return member


def test_old_member_owns_keys(cluster, old):
    cluster.start("web-0", old)
    new = [start_new(cluster, name, "web-0") for name in ("web-1", "web-2")]
    for member in new:
        # As dgryski/go-rendezvous assigns them.
        wanted = [[f"web-{number}"] for number in (2, 0, 1, 2, 0, 0)]
        # web-2 owns keys at web-1 only once web-1 has heard that it is synced.
        until_equal(
            f"the owners at {member.name}",
            lambda member=member: [member.owners(f"job-{number}") for number in range(6)],
            wanted,
        )
    cluster.leave("web-0")
    assert [member.owners("job-1") for member in new] == [["web-1"]] * 2


def test_leader_is_elected_and_replaced_among_old_members(cluster, old):
    """The old members are the majority, but no candidates."""
    for name, seed in zip("wxyz", (None, *"www")):
        cluster.start(name, old, seed)
    candidates = {name: start_new(cluster, name, "w") for name in "abc"}
    for member in candidates.values():
        member.stand("cron", 2)

    def agreed():
        """The leader and its term, if all candidates name it and it alone leads."""
        terms = {name: term for name, member in candidates.items() if (term := member.term())}
        named = {member.leader("cron") for member in candidates.values()}
        return terms.popitem() if len(terms) == 1 and named == terms.keys() else None

    def elected():
        found = []
        until("one leader", lambda: found.append(agreed()) or bool(found[-1]))
        return found[-1]

    first, term = elected()
    del candidates[first]
    cluster.crash(first)
    assert elected()[1] > term
    cluster.check_health()


# Later releases take values over themselves, which test_coordination.py covers.
@pytest.mark.parametrize(
    "release",
    [each for each in RELEASES if each not in COORDINATING],
    ids=lambda folder: folder.name,
    indirect=True,
)
def test_shared_value_passes_an_old_member_and_is_inherited(cluster, old):
    between = cluster.start("old", old)
    writer = start_new(cluster, "writer", "old")
    writer.share("flag", "on")
    until_equal("the carrier", lambda: between.holders("cluster:=flag"), ["writer"])

    # The writer is paused, so the heir can get the value only from the old member.
    writer.process.pause()
    heir = Member("heir", TODAY, {**cluster.settings, "seeds": between.address()})
    cluster.stack.callback(heir.end)
    heir.wait_synced(PATIENCE_SECONDS)
    until_equal("the value at the heir", lambda: heir.get_shared("flag"), ["writer", "on"])

    cluster.crashed.add("writer")
    del cluster.members["writer"]
    writer.process.kill()
    cluster.members["heir"], cluster.tags["heir"] = heir, {}
    cluster.status("writer", "DEAD")
    until_equal("the new carrier", lambda: between.holders("cluster:=flag"), ["heir"])
    late = start_new(cluster, "late", "old")
    until_equal("the value at a newcomer", lambda: late.get_shared("flag"), ["writer", "on"])
    assert between.get("flag") == {}
    assert not [key for _, _, key in between.events() if "flag" in key]
    cluster.check_health()
