"""One member of the mixed cluster: member.py SETTINGS

Reads calls as lines of JSON, [function, argument...], and answers each with one line. It runs with
the binding and the library of the current release, and with those of the working tree.
"""

import ctypes
import hashlib
import itertools
import json
import random
import sys
import threading
import time

from cluster_gossip import Kind, Node, load

node = Node.from_text(sys.argv[1])
events = []
node.on_change(
    lambda change: events.append([change.kind.name, change.member, change.key]),
    kinds=Kind.ENTRIES | Kind.MEMBERS,
    initial=True,
)
agreed = node.consensus("agreed")
leads = []
inbox = []


def shown(value):
    return hashlib.sha256(value).hexdigest() if isinstance(value, bytes) else value


def set_bytes(key, size, is_compressible):
    noise = random.Random(f"{node.id} {key}")
    value = (noise.randbytes(50) * size)[:size] if is_compressible else noise.randbytes(size)
    node.set(key, value)
    return shown(value)


def write_steadily(size):
    """Overwrites 100 keys in turn with increasing numbers, about 1,000 times a second."""

    def run():
        for number in itertools.count():
            node.set(f"steady/{number % 100}", f"{number:0{size}}")
            time.sleep(0.001)

    threading.Thread(target=run, daemon=True).start()


def steady_numbers(member):
    """The lowest and the highest number that this node has of a steady writer."""
    numbers = [int(each.value) for each in node.entries("steady/") if each.member == member]
    return [min(numbers), max(numbers)] if len(numbers) == 100 else [-1, -1]


def journal(member, after):
    return [[each.seq, each.value] for each in node.read_journal(member, "journal", after)]


def stand(name, quorum):
    """Stays a candidate until the process is killed, and stands again after a lost term."""

    def run():
        while True:
            with node.leading(name, quorum=quorum, lease=1) as lead:
                leads.append(lead)
                while lead.left:
                    time.sleep(0.05)

    threading.Thread(target=run, daemon=True).start()


def run_job(name):
    """Like `stand`, as a leader job with the automatic quorum."""

    def work(lead):
        leads.append(lead)
        lead.wait_end()

    job = node.leader_job(name, quorum="auto", lease=1)
    threading.Thread(target=job.run, args=[work], daemon=True).start()


def serve(topic):
    """Records messages, and answers requests for a number. Any other request fails."""
    node.on_message(topic, lambda it: inbox.append([it.member, it.gap or shown(it.value)]))
    node.on_request(f"{topic}/double", lambda request: int(request.value) * 2)


def send_bytes(topic, size):
    value = random.Random(f"{node.id} {size}").randbytes(size)
    node.send(topic, value)
    return shown(value)


def ask_all(topic, value):
    replies = node.request_all(topic, value, timeout=60)
    return {each.member: [each.status.name, each.value] for each in replies}


def roster():
    """The ids in the roster, or the error. The Python binding has no call for it."""
    library, version, entries = load(), ctypes.c_uint64(), ctypes.c_void_p()
    error, size = ctypes.create_string_buffer(512), ctypes.c_size_t()
    outputs = [ctypes.byref(version), ctypes.byref(entries), error, len(error)]
    if status := library.gossip_roster(node._id, *outputs):
        return f"{library.gossip_status_name(status).decode()}: {error.value.decode()}"
    ids = []
    for at in range(library.gossip_entries_len(entries)):
        text = library.gossip_entry_member(library.gossip_entries_at(entries, at), size)
        ids.append(ctypes.string_at(text, size.value).decode())
    library.gossip_entries_free(entries)
    return ids


CALLS = {
    "address": lambda: node.address,
    "agreed": lambda: agreed.entry and agreed.entry.value,
    "ask": lambda topic, value: node.request(topic, value, timeout=60).value,
    "ask_all": ask_all,
    "events": lambda: events,
    "get": lambda key: {member: shown(entry.value) for member, entry in node.get(key).items()},
    "get_shared": lambda key: (entry := node.get_shared(key)) and [entry.member, entry.value],
    "heartbeats": node.heartbeats,
    "holders": lambda key: sorted(node.get(key)),
    "inbox": lambda: inbox,
    "journal": journal,
    "leader": lambda name: (leader := node.leader(name)) and leader.id,
    "members": lambda: {each.id: each.status.name for each in node.members(departed=True)},
    "owners": lambda key: [each.id for each in node.owners(key)],
    "roster": roster,
    "run_job": run_job,
    "send_by_key": lambda topic, key: node.send(topic, key, key=key),
    "send_bytes": send_bytes,
    "send_to": lambda member, topic, value: node.send(topic, value, to=member),
    "serve": serve,
    "set_bytes": set_bytes,
    "stand": stand,
    "steady_numbers": steady_numbers,
    "tags": lambda: {each.id: each.tags for each in node.members()},
    "term": lambda: leads[-1].term if leads and leads[-1].left else 0,
    "topology": lambda: node.topology().hash,
    "write_steadily": write_steadily,
}

for line in sys.stdin:
    name, *arguments = json.loads(line)
    print(json.dumps((CALLS.get(name) or getattr(node, name))(*arguments)), flush=True)
node.close()
