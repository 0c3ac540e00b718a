"""The Python member of test_protobuf.py."""

import time

from cluster_gossip import Node, protobuf
from google.protobuf.any_pb2 import Any
from google.protobuf.duration_pb2 import Duration

node = Node.from_env()
message, packed = Duration(seconds=1), Any()
packed.Pack(message)
for key, value in (("message", message), ("any", packed)):
    node.set(key, value)


def seconds(key):
    return sum(each.seconds for each in protobuf.get_state(node, key, Duration).values())


def packed_seconds(key):
    found = protobuf.get_state(node, key, Any).values()
    return sum(Duration.FromString(each.value).seconds for each in found)


while True:
    sums = [read(key) for key in ("message", "any") for read in (seconds, packed_seconds)]
    print(*sums, flush=True)
    time.sleep(0.1)
