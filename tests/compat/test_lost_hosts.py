"""Delegated votes, the registry and message_grace, with members of two versions.

A paused process stands for a lost host: it is silent, but it does not refuse connections.
"""

import contextlib

import pytest
from checkout import PATIENCE_SECONDS, TODAY, run
from cluster import Cluster
from support.waiting import until, until_equal
from test_coordination import elected
from test_rollout import campaign, serve, wait_for_vote

pytestmark = pytest.mark.slow


@pytest.fixture(params=["plain", "secret"])
def cluster(request):
    sealed = {"secret": "3k9Zq0v7Hh2Lr5Tn8Wc1Yb4Md6Pf0Sg3"}
    with contextlib.ExitStack() as stack:
        yield Cluster(stack, sealed if request.param == "secret" else {})


def pause(cluster, name):
    member = cluster.members.pop(name)
    cluster.crashed.add(name)
    member.process.pause()
    return member


def start_voters(cluster, versions):
    """Starts the voters a and b with the first version, and c with the second."""
    first, second = versions
    campaign(cluster, "a", first)
    elected(cluster)
    for name, version in {"b": first, "c": second}.items():
        campaign(cluster, name, version)
        wait_for_vote(cluster.members[name])
    return elected(cluster)


def test_leaving_voter_delegates_its_vote_across_versions(cluster, versions):
    cluster.settings.update(suspicion_stalled="1h", leave_timeout="5s")
    leader, _ = start_voters(cluster, versions)
    lost, leaving = "ba" if leader == "b" else "ab"
    pause(cluster, lost)
    cluster.leave(leaving)

    # With only its own vote, c would wait for the lost host forever.
    survivor = cluster.members["c"]
    assert survivor.metrics()["frames_received_delegations"]
    assert elected(cluster)[0] == "c"


def test_retire_releases_voters_across_versions(cluster, versions):
    cluster.settings["suspicion_stalled"] = "5s"
    start_voters(cluster, versions)
    for name in "ab":
        pause(cluster, name)
    for name in "ab":
        cluster.status(name, "DEAD")
    survivor = cluster.members["c"]
    until_equal("no term without a majority", survivor.term, 0)

    settings = {**cluster.settings, **versions[0].settings, "seeds": survivor.address()}
    words = [f"--setting={name}={value}" for name, value in settings.items()]
    run(versions[0].command, *words, f"--timeout={PATIENCE_SECONDS}", "retire", "a", "b")
    assert elected(cluster)[0] == "c"


def test_registry_releases_voters_across_versions(cluster, versions, tmp_path):
    registry = tmp_path / "registry"

    def list_members():
        registry.with_suffix(".new").write_text("".join(f"{it.address()}\n" for it in cluster))
        registry.with_suffix(".new").replace(registry)

    first, second = versions
    cluster.settings.update(registry=f"file+{registry}", registry_ttl="1s", suspicion_stalled="5s")
    for name, version in {"a": first, "b": first, "c": second}.items():
        cluster.start(name, version, next(iter(cluster.members), None))
    list_members()
    for member in cluster:
        member.run_job("cron")
    cluster.everywhere("the registry entries", lambda at: at.holders("cluster:registry"), [*"abc"])
    for member in cluster:
        wait_for_vote(member)
        until("the list is read", lambda member=member: "3 listed" in member.describe())

    for name in "ab":
        pause(cluster, name)
    for name in "ab":
        cluster.status(name, "DEAD")
    until_equal("no term without a majority", cluster.members["c"].term, 0)
    list_members()
    assert elected(cluster)[0] == "c"


def test_dead_listener_gets_its_messages_across_versions(cluster, versions):
    cluster.settings.update(message_grace="10m", suspicion_stalled="5s")
    for name, version in zip("ab", versions):
        serve(cluster, name, version)
    sender = cluster.members["a"]
    cluster.everywhere("the grace entries", lambda at: at.holders("cluster:grace"), ["a", "b"])
    sender.send("work", "before")
    sender.wait_sent(PATIENCE_SECONDS)

    listener = pause(cluster, "b")
    sender.send("work", "in flight")
    cluster.status("b", "DEAD")
    assert sender.listeners_with_grace("work") == ["a", "b"]
    sender.send("work", "broadcast")
    sender.send_to("b", "work", "named")
    listener.process.resume()

    # A gap would appear in the list as True.
    wanted = [["a", text] for text in ("before", "in flight", "broadcast", "named")]
    until_equal("the messages", listener.inbox, wanted)


def test_routing_key_has_one_owner_across_versions(cluster, old):
    for name, version in {"old": old, "new": TODAY}.items():
        serve(cluster, name, version)
    keys = [f"user-{number}" for number in range(20)]
    cluster.everywhere("the owners", lambda at: len({at.owners(key)[0] for key in keys}), 2)
    for sender in cluster:
        assert all(sender.send_by_key("work", key) for key in keys)
        sender.wait_delivered(PATIENCE_SECONDS)
    for member in cluster:
        own = [key for key in keys if member.owners(key) == [member.name]]
        wanted = sorted([sender, key] for sender in cluster.members for key in own)
        until_equal("the keyed messages", lambda member=member: sorted(member.inbox()), wanted)
    cluster.check_health()
