"""Outages, pauses and slow links between two hosts, with real workers and WebSocket clients."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

import pytest
from adapters import ADAPTERS
from clients import TIMEOUT
from cluster_gossip import Node
from harness import SECRET, SEEDS, Service
from lab import isolate, second_host
from support.waiting import until
from test_delivery import assert_connected, numbers

NAMES = [name for name in ADAPTERS if name != "signalr"]
each_adapter = pytest.mark.parametrize("service", NAMES, indirect=True)


class Site:
    """A worker and its client on each of two hosts."""

    def __init__(self, service: Service, **settings: str) -> None:
        settings = {"seeds": SEEDS, "secret": SECRET, "suspicion_stalled": "5s", **settings}
        self._topic = service.adapter.topic
        far_host = service.enter_context(second_host())
        self.near = service.connect(service.run("serve", **settings))
        self._witness = Node(cluster=service.cluster, backplane=True, **settings)
        service.enter_context(self._witness)
        with far_host.entered():
            self._far_worker = service.run("serve", **settings)
            self.far = service.connect(self._far_worker)
        assert_connected(self.near, self.far)
        self.until_workers(2)
        # A join just before an outage causes a gap, because the other side may have missed it.
        members = self._witness.members
        until("the joins have settled", lambda: min(it.status_age for it in members()) > 3)

    def until_workers(self, count: int) -> None:
        until(f"{count} are alive", lambda: len(self._witness.listeners(self._topic)) == count)

    def lose_a_message(self) -> None:
        """The witness sends it, because the test cannot see when a worker's grace ends."""
        until("the grace ends", lambda: len(self._witness.listeners_with_grace(self._topic)) == 1)
        self._witness.send(self._topic, b"lost")

    @contextmanager
    def outage(self) -> Iterator[None]:
        isolate().ip("link set eth0 down")
        yield
        isolate().ip("link set eth0 up")

    @contextmanager
    def pause(self) -> Iterator[None]:
        self._far_worker.pause()
        yield
        self._far_worker.resume()


@each_adapter
def test_outage_loses_nothing_in_either_direction(service: Service) -> None:
    site = Site(service)
    site.near.call("join", "near")
    site.far.call("join", "far")
    with site.outage():
        for text in numbers(10):
            site.near.call("say", "far", text)
            site.far.call("say", "near", text)
            if text == "4":
                site.until_workers(1)
    assert site.far.take(10) == site.near.take(10) == numbers(10)
    assert_connected(site.near, site.far)


@each_adapter
def test_worker_that_is_paused_until_it_counts_as_dead_loses_nothing(service: Service) -> None:
    site = Site(service)
    with site.pause():
        site.near.call("say", "all", "0")
        site.until_workers(1)
        site.near.call("say", "all", "1")
    assert site.far.take(2) == site.near.take(2) == numbers(2)
    assert_connected(site.near, site.far)


@each_adapter
def test_clients_learn_of_an_outage_that_outlasts_the_grace(service: Service) -> None:
    site = Site(service, message_grace="1s")
    with site.outage():
        site.lose_a_message()
    assert site.far.take() == ["gap"]


@each_adapter
def test_room_changes_during_an_outage_apply_in_order(service: Service) -> None:
    site = Site(service)
    site.far.call("join", "room")
    site.far.call("identify")
    (far,) = site.far.take()
    with site.outage():
        site.until_workers(1)
        site.near.call("say", "room", "member")
        site.near.call("remove", "room", far)
        site.near.call("say", "room", "secret")
        site.near.call("add", "room", far)
        site.near.call("say", "room", "member again")
        site.near.call("say", "all", "end")
    assert site.far.take_until("end") == ["member", "member again"]


@pytest.mark.parametrize("service", ["channels"], indirect=True)
@pytest.mark.parametrize("added_by", ["near", "far"])
def test_new_group_during_an_outage_gets_a_gap(service: Service, added_by: str) -> None:
    site = Site(service)
    site.far.call("identify")
    (far,) = site.far.take()
    with site.outage():
        site.until_workers(1)
        getattr(site, added_by).call("add", "new", far)
        site.near.call("say", "new", "missed")
    assert site.far.take() == ["gap"]
    site.far.call("say", "new", "joined")
    assert set(site.far.take_until("joined")) <= {"gap"}


@pytest.mark.parametrize("service", ["node-socketio"], indirect=True)
def test_events_with_acknowledgements_survive_an_outage(service: Service) -> None:
    site = Site(service)
    with site.outage():
        site.near.call("poll", "0")
        site.until_workers(1)
        site.near.call("poll", "1")
        site.near.call("say", "all", "end")
    assert site.far.take_until("end") == numbers(2)


@pytest.mark.parametrize("service", ["channels", "node-socketio"], indirect=True)
def test_flush_reports_messages_that_wait_for_an_unreachable_worker(service: Service) -> None:
    site = Site(service)
    with site.outage():
        site.near.call("say", "all", "kept")
        site.near.call("flush")
    assert site.far.take() == ["kept"]
    site.near.call("flush")
    assert site.near.take(3) == ["kept", False, True]


@each_adapter
def test_job_that_throws_still_delivers_over_a_slow_link(service: Service) -> None:
    site = Site(service)
    isolate().limit_rate(100, burst_kb=64, queue_ms=100)
    job = service.run("fail", seeds=SEEDS)
    assert job.wait(TIMEOUT) == 1
    assert "the job has failed" in job.log()
    assert [text.split()[0] for text in site.far.take(100)] == numbers(100)
