"""Members of a release pass on topics, and are not disturbed by messages and requests."""

import contextlib

import pytest
from support.waiting import until_equal

from checkout import PATIENCE_SECONDS, TODAY, Checkout
from test_upgrade import Cluster

pytestmark = pytest.mark.slow


def test_older_member_gets_no_message_frames_or_events(old: Checkout) -> None:
    with contextlib.ExitStack() as stack:
        cluster = Cluster(stack, {})
        older = cluster.start("old", old, None)
        server, client = (cluster.start(name, TODAY, "old") for name in ("server", "client"))
        server.echo("topic")
        server.wait_listening(PATIENCE_SECONDS)
        client.wait_synced(PATIENCE_SECONDS)
        cluster.everywhere("the topic", lambda at: at.holders("cluster:@topic"), ["server"])

        unknown_frames = older.metrics()["frames_received_other"]
        for number in range(100):
            assert client.send("topic", number) == 1
            assert client.ask("topic", number) == number
        until_equal("all messages", lambda: server.metrics()["direct_messages_received"], 200)

        assert older.metrics()["frames_received_other"] == unknown_frames
        assert not [event for event in older.events() if event[0].startswith("ENTRY")]
        cluster.check_health()
