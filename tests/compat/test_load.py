"""Members of a release and of today replicate to each other under a steady write load."""

import contextlib
import itertools
import time

import pytest
from checkout import TODAY
from cluster import Cluster
from support.waiting import until

pytestmark = pytest.mark.slow


def keeps_up(reader, writer):
    """Three times, every key at the reader overtakes the latest write, while the load goes on."""
    until("the load starts", lambda: writer.steady_numbers(writer.name)[0] >= 0)
    for _ in range(3):
        latest = writer.steady_numbers(writer.name)[1]
        until(
            f"{reader.name} keeps up with {writer.name}",
            lambda latest=latest: reader.steady_numbers(writer.name)[0] > latest,
        )


def test_released_members_keep_up_with_a_writer_of_today(old):
    with contextlib.ExitStack() as stack:
        cluster = Cluster(stack, {})
        writer = cluster.start("new", TODAY)
        readers = [cluster.start(f"old{number}", old, "new") for number in range(3)]
        writer.write_steadily(1000)
        for reader in readers:
            keeps_up(reader, writer)
        assert {status for each in cluster for status in each.members().values()} <= {
            "ALIVE",
            "SUSPECT",
        }


def test_released_writers_use_a_member_of_today_as_their_collector(old):
    with contextlib.ExitStack() as stack:
        cluster, names = Cluster(stack, {}), (f"old{number}" for number in itertools.count())
        ours = cluster.start("new", TODAY)

        def collector():
            # Pauses look like overload, which starts batching.
            for member in cluster:
                member.process.pause()
                time.sleep(0.05)
                member.process.resume()
            return next((each for each in cluster if each.metrics()["batches_started"]), None)

        while True:
            while len(cluster.members) < 5:
                cluster.start(next(names), old, "new").write_steadily(10)
            found = until("the writers batch", collector)
            if found is ours:
                break
            # The collector is first on a ring of random instance IDs, so a replacement draws again.
            cluster.members.pop(found.name).end()
        writers = [member for member in cluster if member is not ours]
        for reader, writer in zip([ours, *writers], writers):
            keeps_up(reader, writer)
