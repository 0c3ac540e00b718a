"""Exchanges a binary event in python-socketio's extended format: socketio_peer.py serve | extended

Each process has one client, in a room that is named after its mode. `serve` prints a line, and
sends back the attachments that its client gets. `extended` checks that echo, and exits.
"""

import queue
import random
import sys

import socketio
from cluster_gossip.socketio import GossipManager

# As base64, this exceeds the limit of 4 MiB for one message.
ATTACHMENT = random.Random(1).randbytes(3_500_000)

mode = sys.argv[1]
manager = GossipManager()
server = socketio.Server(async_mode="threading", client_manager=manager)
packets = queue.Queue()
server.eio.send_packet = lambda sid, packet: packets.put(packet.data)
manager.initialize()
manager.enter_room(manager.connect("transport", "/"), "/", mode)
attachments = (data for data in iter(packets.get, None) if isinstance(data, bytes))

if mode == "serve":
    print("ready", flush=True)
    for attachment in attachments:
        server.emit("file", attachment, to="extended")
else:
    server.emit("file", ATTACHMENT, to="serve")
    assert next(attachments) == ATTACHMENT
