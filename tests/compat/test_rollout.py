"""Messages, the automatic quorum and the shared values file, in an upgrade and in a rollback."""

import pytest
from checkout import PATIENCE_SECONDS
from support.waiting import until
from test_coordination import elected, start

pytestmark = pytest.mark.slow

# In bytes: one datagram, several datagrams, and more than one window.
SIZES = (10, 10_000, 1_500_000)


def serve(cluster, name, version):
    start(cluster, name, version).serve("work")
    for topic in ("work", "work/double"):
        cluster.everywhere(topic, lambda at, t=topic: at.listeners(t), sorted(cluster.members))


def check_messages(cluster):
    """Each member receives the messages of all members once, in order and without a gap."""
    before = {member.name: len(member.inbox()) for member in cluster}
    for sender in cluster:
        wanted = [sender.send_bytes("work", size) for size in SIZES]
        for number in range(20):
            assert sender.send("work", number) == len(cluster.members)
            wanted.append(number)
        sender.wait_sent(PATIENCE_SECONDS)

        def received(at, name=sender.name):
            return [value for member, value in at.inbox()[before[at.name] :] if member == name]

        cluster.everywhere(f"the messages of {sender.name}", received, wanted)


def check_requests(cluster):
    for sender in cluster:
        assert sender.ask("work/double", 4) == 8
        assert sender.ask_all("work/double", 21) == {name: ["OK", 42] for name in cluster.members}
        failed = {name: ["FAILED", None] for name in cluster.members}
        assert sender.ask_all("work/double", "not a number") == failed


def test_messages_and_requests_work_during_a_rollout(cluster, versions):
    first, second = versions
    cluster.settings["leave_timeout"] = "30s"
    for name in "abc":
        serve(cluster, name, first)
    for gone, new in {"a": "d", "b": "e", "c": "f"}.items():
        serve(cluster, new, second)
        check_messages(cluster)
        check_requests(cluster)

        # A member that leaves right after it has sent still delivers.
        last = [gone, cluster.members[gone].send_bytes("work", SIZES[-1] + 1)]
        cluster.leave(gone)
        cluster.everywhere("the last message", lambda at: at.inbox()[-1], last)
    cluster.check_health()


def campaign(cluster, name, version):
    start(cluster, name, version).run_job("cron")


def wait_for_vote(member):
    """Waits until a member takes part in lease rounds, as a voter or as the leader."""

    def frames():
        metrics = member.metrics()
        return metrics["frames_sent_voted_lease"] + metrics["frames_received_voted_lease"]

    before = frames()
    until(f"lease rounds at {member.name}", lambda: frames() > before + 5)


def test_automatic_quorum_follows_a_rollout(cluster, versions):
    first, second = versions
    for name in "abc":
        campaign(cluster, name, first)
    leader, term = elected(cluster)
    for gone, new in {"a": "d", "b": "e", "c": "f"}.items():
        campaign(cluster, new, second)
        wait_for_vote(cluster.members[new])
        cluster.leave(gone)
        successor, later = elected(cluster)
        assert later >= term if successor == leader else later > term
        leader, term = successor, later
    cluster.check_health()


def test_automatic_quorum_needs_voters_of_both_versions(cluster, versions):
    first, second = versions
    # Only a vote may replace the paused leader, not the recovery after its death.
    cluster.settings["suspicion_stalled"] = "1h"
    campaign(cluster, "a", first)
    elected(cluster)
    for name, version in {"b": first, "c": second}.items():
        campaign(cluster, name, version)
        wait_for_vote(cluster.members[name])

    leader, term = elected(cluster)
    paused = cluster.members.pop(leader)
    paused.process.pause()
    successor, later = elected(cluster)
    assert later > term

    paused.process.resume()
    assert paused.term() != term, f"{leader} still leads beside {successor}"
    cluster.members[leader] = paused
    assert elected(cluster)[1] >= later


def test_shared_values_file_survives_a_change_of_version(cluster, versions, tmp_path):
    cluster.settings["shared_file"] = tmp_path / "shared"
    first, second = versions
    writer = start(cluster, "writer", first)
    writer.share("flag", "on")
    writer.share("deleted", 1)
    writer.unshare("deleted")
    writer.wait_saved(PATIENCE_SECONDS)
    cluster.leave("writer")

    reader = start(cluster, "reader", second)
    reader.share_default("deleted", 2)
    assert [reader.get_shared(key) for key in ("flag", "deleted")] == [["writer", "on"], None]
