"""The test application (see adapters.py) on python-socketio and gunicorn, which forks after import.

The first argument is the async mode: "threading" or "gevent".
"""

import os
import socket
import sys

MODE = sys.argv.pop(1)
if MODE == "gevent":
    from gevent import monkey

    monkey.patch_all()

import socketio
from cluster_gossip.socketio import GossipManager
from gunicorn.app.base import BaseApplication

server = socketio.Server(
    async_mode=MODE,
    client_manager=GossipManager(on_gap=lambda: server.emit("said", "gap", ignore_queue=True)),
)
server.on("connect", lambda sid, environ, auth: server.enter_room(sid, "all"))
server.on("join", server.enter_room)
server.on("say", lambda sid, room, text: server.emit("said", text, to=room))
server.on("identify", lambda sid: server.emit("said", sid, to=sid))
server.on("add", lambda sid, room, other: server.enter_room(other, room))
server.on("remove", lambda sid, room, other: server.leave_room(other, room))
server.on("ask", lambda sid, other, data: server.call("question", data, to=other))
server.on("kick", lambda sid, other: server.disconnect(other))


class Gunicorn(BaseApplication):
    def load_config(self) -> None:
        listener = socket.create_server(("127.0.0.1", 0))
        print(listener.getsockname()[1], flush=True)
        self.cfg.set("bind", f"fd://{listener.detach()}")
        self.cfg.set("worker_class", "gevent" if MODE == "gevent" else "gthread")
        self.cfg.set("threads", 50)
        self.cfg.set("graceful_timeout", 1)
        self.cfg.set("control_socket_disable", True)

    def load(self) -> socketio.WSGIApp:
        return socketio.WSGIApp(server)


# Jobs do not wait for their messages, so that their exit has to deliver them.
if sys.argv[1] == "publish":
    manager = GossipManager(write_only=True, ordered=False)
    for number in range(int(sys.argv[3])):
        manager.emit("said", str(number), room=sys.argv[2])
elif sys.argv[1] == "fail":
    manager = GossipManager(write_only=True, ordered=False)
    for number in range(100):
        manager.emit("said", f"{number} {os.urandom(50_000).hex()}")
    raise RuntimeError("the job has failed")
else:
    Gunicorn().run()
