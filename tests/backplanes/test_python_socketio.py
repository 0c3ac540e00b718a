"""The python-socketio managers, with that project's own client."""

from __future__ import annotations

import threading

import pytest
import socketio
from adapters import ADAPTERS
from clients import TIMEOUT
from cluster_gossip import backplanes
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
