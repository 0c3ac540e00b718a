"""The delivery guarantees that all adapters share, with real workers and WebSocket clients."""

from __future__ import annotations

import pickle
import socket
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from clients import TIMEOUT, Client
from cluster_gossip import Node
from harness import SEEDS, Service
from lab import second_host
from support.waiting import until


def numbers(*bounds: int) -> list[str]:
    return [str(number) for number in range(*bounds)]


def assert_connected(*clients: Client) -> None:
    for number, sender in enumerate(clients):
        sender.call("say", "all", f"from {number}")
        assert [client.take() for client in clients] == [[f"from {number}"]] * len(clients)


def is_bound(port: int) -> bool:
    sockets = [line.split()[1] for line in Path("/proc/net/udp").read_text("ascii").splitlines()]
    return f"0100007F:{port:04X}" in sockets


def peer(service: Service) -> Node:
    node = service.enter_context(Node(cluster=service.cluster, bind="127.0.0.1:4711-4774"))
    node.wait_synced(TIMEOUT)
    return node


def test_workers_that_start_together_form_one_cluster_on_loopback(service: Service) -> None:
    with ThreadPoolExecutor(3) as pool:
        assert_connected(*pool.map(service.connect, service.start(3)))
    assert is_bound(4711)


def test_two_applications_on_one_host_do_not_mix(service: Service) -> None:
    workers = service.run("serve"), service.run("serve", cluster="other")
    ours, theirs = map(service.connect, workers)
    service.publish("all", 1)
    assert ours.take() == ["0"]
    assert_connected(theirs)
    assert_connected(ours)


def test_two_hosts_need_only_seeds_and_a_secret(service: Service) -> None:
    far_host = service.enter_context(second_host())
    first = service.connect(service.run("serve", seeds=SEEDS))
    with far_host.entered():
        second = service.connect(service.run("serve", seeds=SEEDS))
    assert_connected(first, second)


def test_client_that_has_just_connected_or_joined_misses_nothing(service: Service) -> None:
    first, second = service.start(2)
    sender = service.connect(first)
    for room in numbers(30):
        client = service.connect(second)
        sender.call("say", "all", "connected")
        assert client.take() == ["connected"]
        client.call("join", room)
        sender.call("say", room, "joined")
        assert client.take() == ["joined"]
        client.close()


def test_rolling_restart_neither_loses_nor_repeats(service: Service) -> None:
    workers = service.start(3)
    clients = [service.connect(worker) for worker in workers]
    for _ in range(3):
        old, _ = workers.pop(0), clients.pop(0)
        sent: list[str] = []
        done = threading.Event()
        with ThreadPoolExecutor(1) as pool:
            talking = pool.submit(talk, clients[-1], sent, done)
            try:
                old.stop()
                workers += service.start(1)
                newcomer = service.connect(workers[-1])
                sent_before_connect = len(sent)
                received = newcomer.take(10)
            finally:
                done.set()
            talking.result()
        for client in clients:
            assert client.take_until("end") == sent
        received += newcomer.take_until("end")
        assert int(received[0]) <= sent_before_connect
        assert received == sent[int(received[0]) :]
        clients.append(newcomer)
    assert_connected(*clients)


def talk(client: Client, sent: list[str], done: threading.Event) -> None:
    while not done.wait(0.005):
        sent.append(str(len(sent)))
        client.call("say", "all", sent[-1])
    client.call("say", "all", "end")


def test_paused_worker_blocks_nobody_and_catches_up(service: Service) -> None:
    # The paused worker is never declared dead, so a connect that waited for it would time out.
    paused, running, unused = (service.run("serve", suspicion_stalled="1h") for _ in range(3))
    sleeper, sender = service.connect(paused), service.connect(running)
    assert unused.port
    paused.pause()
    durations = []
    for room, worker in zip(numbers(10), [running, unused] * 5):
        start = time.monotonic()
        client = service.connect(worker)
        client.call("join", room)
        durations.append(round((time.monotonic() - start) * 1000))
        sender.call("say", room, "joined")
        sender.call("say", "all", room)
        assert client.take_until(room)[-1:] == ["joined"]
    print(f"connect and join took {durations} ms")
    paused.resume()
    assert sleeper.take(10) == numbers(10)


def test_publisher_that_exits_immediately_loses_nothing(service: Service) -> None:
    clients = [service.connect(worker) for worker in service.start(2)]
    for count in (1, 500):
        service.publish("all", count)
        for client in clients:
            assert client.take(count) == numbers(count)
    assert_connected(*clients)


def test_publisher_waits_for_a_paused_worker_and_then_fails(service: Service) -> None:
    (worker,) = service.start(1)
    client = service.connect(worker)
    worker.pause()
    publisher = service.run("publish", "all", "3")
    until("the publisher has a node", lambda: is_bound(4712))
    with pytest.raises(subprocess.TimeoutExpired):
        publisher.wait(3)
    worker.resume()
    assert publisher.wait(TIMEOUT) == 0
    assert client.take(3) == numbers(3)

    worker.pause()
    failed = service.run("publish", "all", "1")
    assert failed.wait(TIMEOUT) != 0
    assert "127.0.0.1:4711 does not respond, and may be a paused" in failed.log()


def test_worker_starts_beside_a_paused_worker_and_warns(service: Service) -> None:
    (paused,) = service.start(1)
    service.connect(paused)
    paused.pause()
    (worker,) = service.start(1)
    assert_connected(service.connect(worker))
    until("it warns", lambda: "127.0.0.1:4711 does not respond" in worker.log())
    assert "bootstraps now" not in worker.log()


def test_publisher_does_not_wait_for_other_programs(service: Service) -> None:
    service.enter_context(Node(cluster="other", backplane=True))
    service.enter_context(socket.create_server(("127.0.0.1", 4712)))
    service.enter_context(socket.socket(type=socket.SOCK_DGRAM)).bind(("127.0.0.1", 4713))
    service.publish("all", 1, require_peer="off")


class CreatesFileWhenUnpickled:
    def __init__(self, path: Path) -> None:
        self.path = path

    def __reduce__(self) -> tuple[object, ...]:
        return open, (str(self.path), "w")


def test_malformed_messages_are_dropped_and_logged(service: Service, tmp_path: Path) -> None:
    (worker,) = service.start(1)
    client, node = service.connect(worker), peer(service)
    pickled = pickle.dumps(CreatesFileWhenUnpickled(tmp_path / "unpickled"))
    values = [b"", b"\xc1\xff", b"7", b"{}", b"[" * 100_000, b"\x91" * 100_000, "text", 7, pickled]
    for value in values:
        assert node.send(service.adapter.topic, value) == 1
    until("all are logged", lambda: worker.log().count("malformed") >= len(values))
    service.publish("all", 1)
    assert client.take() == ["0"]
    assert not (tmp_path / "unpickled").exists()
