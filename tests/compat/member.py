"""One member of the mixed cluster: member.py SETTINGS

Reads calls as lines of JSON, [function, argument...], and answers each with one line. Uses only
what the first release has, so that it runs with the binding and the library of each one.
"""

import hashlib
import json
import random
import sys

from cluster_gossip import Kind, Node

node = Node.from_text(sys.argv[1])
events = []
node.on_change(
    lambda change: events.append([change.kind.name, change.member, change.key]),
    kinds=Kind.ENTRIES | Kind.MEMBERS,
    initial=True,
)
agreed = node.consensus("agreed")


def shown(value):
    return hashlib.sha256(value).hexdigest() if isinstance(value, bytes) else value


def set_bytes(key, size, is_compressible):
    noise = random.Random(f"{node.id} {key}")
    value = (noise.randbytes(50) * size)[:size] if is_compressible else noise.randbytes(size)
    node.set(key, value)
    return shown(value)


def journal(member, after):
    return [[each.seq, each.value] for each in node.read_journal(member, "journal", after)]


CALLS = {
    "address": lambda: node.address,
    "agreed": lambda: agreed.entry and agreed.entry.value,
    "events": lambda: events,
    "get": lambda key: {member: shown(entry.value) for member, entry in node.get(key).items()},
    "heartbeats": node.heartbeats,
    "journal": journal,
    "members": lambda: {each.id: each.status.name for each in node.members(departed=True)},
    "set_bytes": set_bytes,
    "tags": lambda: {each.id: each.tags for each in node.members()},
    "topology": lambda: node.topology().hash,
}

for line in sys.stdin:
    name, *arguments = json.loads(line)
    print(json.dumps((CALLS.get(name) or getattr(node, name))(*arguments)), flush=True)
node.close()
