"""The python-socketio managers, with that project's own client."""

from __future__ import annotations

import os
import subprocess
import sys
import threading

import pytest
import socketio
from adapters import ADAPTERS
from clients import TIMEOUT
from cluster_gossip import Node, backplanes
from cluster_gossip.socketio import GossipManager
from harness import Service
from support.waiting import until

MANAGERS = [name for name in ADAPTERS if name.startswith("python-socketio")]


@pytest.mark.parametrize("service", MANAGERS, indirect=True)
def test_binary_data_callbacks_and_disconnects_cross_servers(service: Service) -> None:
    clients = [socketio.Client(reconnection=False, request_timeout=TIMEOUT) for _ in range(3)]
    for client, worker in zip(clients, service.start(3)):
        client.on("question", lambda data, client=client: [client.get_sid(), data["blob"].hex()])
        url = f"http://127.0.0.1:{worker.port}"
        client.connect(url, transports=["websocket"], wait_timeout=TIMEOUT)
    asker, *others = clients
    for other in others:
        sid, disconnected = other.get_sid(), threading.Event()
        assert asker.call("ask", (sid, {"blob": b"\0\xff"})) == [sid, "00ff"]
        other.on("disconnect", lambda reason, event=disconnected: event.set())
        asker.call("kick", sid)
        assert disconnected.wait(TIMEOUT)


def test_write_only_manager_reaches_a_server_in_the_same_process() -> None:
    manager = GossipManager(cluster="same-process", bind="127.0.0.1:0")
    emitter = GossipManager(cluster="same-process", bind="127.0.0.1:0", write_only=True)
    socketio.Server(async_mode="threading", client_manager=manager)
    with manager.get_node():
        sid = manager.connect("transport", "/")
        emitter.enter_room(sid, "/", "room")
        until("the client is in the room", lambda: "room" in manager.get_rooms(sid, "/"))
        manager.disconnect(sid, "/", ignore_queue=True)
    until("the listener has ended with its node", lambda: not manager.thread.is_alive())


def test_write_only_manager_uses_the_node_of_a_server() -> None:
    settings = {"cluster": "one-node", "bind": "127.0.0.1:0"}
    with GossipManager(**settings).get_node() as node:
        assert GossipManager(**settings, write_only=True).get_node() is node
    with GossipManager(**settings, write_only=True).get_node() as node:
        assert node.setting("require_peer") == "on"


def test_write_only_manager_initializes_without_a_server() -> None:
    with Node(bind="127.0.0.1:0") as node:
        GossipManager(node=node, write_only=True).initialize()
        assert not node.listeners("python-socketio:socketio")


def test_threaded_manager_follows_a_closed_node_until_shutdown(caplog) -> None:
    settings = {"cluster": "reopened", "bind": "127.0.0.1:0"}
    manager, emitter = GossipManager(**settings), GossipManager(**settings, write_only=True)
    socketio.Server(async_mode="threading", client_manager=manager)
    sid = manager.connect("transport", "/")
    first = manager.thread
    manager.get_node().close()
    first.join(TIMEOUT)
    emitter.enter_room(sid, "/", "room")
    until("the client is in the room", lambda: "room" in manager.get_rooms(sid, "/"))
    backplanes.close()
    until("the listener has ended for good", lambda: not manager.thread.is_alive())
    assert "connected clients get no messages" in caplog.text


def test_gevent_without_monkey_patching_is_refused() -> None:
    server = socketio.Server(async_mode="gevent", client_manager=GossipManager(cluster="chat"))
    with pytest.raises(RuntimeError, match="monkey patching"):
        server.manager.initialize()


@pytest.mark.parametrize("size", [10, 3_100_000, 4_190_000])
def test_binary_event_is_plain_json_unless_that_exceeds_the_limit(size: int) -> None:
    with Node(cluster="binary", bind="127.0.0.1:0") as node:
        manager = GossipManager(node=node)
        server = socketio.Server(async_mode="threading", client_manager=manager)
        packets = []
        server.eio.send_packet = lambda sid, packet: packets.append(packet.data)
        manager.connect("transport", "/")
        messages = node.listen("python-socketio:socketio")
        files = [os.urandom(size), b"", b"\0"]
        GossipManager(node=node, write_only=True).emit("files", {"files": files})
        until("the event and its attachments are sent", lambda: len(packets) == 4)
        assert packets[1:] == files
        assert next(messages).raw.startswith(b"{") == (size < 4_000_000)


def test_listener_survives_a_failing_gap_handler(caplog) -> None:
    settings = {"cluster": "failing-handler", "bind": "127.0.0.1:0"}
    manager = GossipManager(**settings, on_gap=lambda: 1 / 0)
    socketio.Server(async_mode="threading", client_manager=manager)
    sid = manager.connect("transport", "/")
    manager.get_node().close()
    until("the failure is logged", lambda: "ZeroDivisionError" in caplog.text)
    GossipManager(**settings, write_only=True).enter_room(sid, "/", "room")
    until("the client is in the room", lambda: "room" in manager.get_rooms(sid, "/"))
    backplanes.close()


IDLE_WORKER = """
from gevent import monkey; monkey.patch_all()
import resource, time, socketio
from cluster_gossip.socketio import GossipManager

manager = GossipManager(cluster="idle", bind="127.0.0.1:0")
socketio.Server(async_mode="gevent", client_manager=manager)
manager.connect("transport", "/")
before = resource.getrusage(resource.RUSAGE_THREAD).ru_nvcsw
time.sleep(2)
print(resource.getrusage(resource.RUSAGE_THREAD).ru_nvcsw - before)
"""


def test_idle_gevent_worker_does_not_poll() -> None:
    wakeups = int(subprocess.check_output([sys.executable, "-c", IDLE_WORKER], timeout=TIMEOUT))
    # Polling takes about 200. A slow machine can only lower the count.
    assert wakeups < 60
