"""The Python peer: one command a line on its standard input, one answer a line (../README.md)."""

import contextlib
import json
import math
import queue
import sys
from urllib.parse import unquote_to_bytes

from cluster_gossip import Any, GossipError, Kind, Merge, Node

nodes, feeds, folds, views, watches = {}, {}, {}, {}, {}
# By node and name: the term, and what resigns.
leads = {}


def decode(word):
    return "" if word == "-" else unquote_to_bytes(word).decode()


def encode(text):
    return (
        "".join(
            chr(b) if 0x20 < b < 0x7F and b not in b"%-" else f"%{b:02X}" for b in text.encode()
        )
        or "-"
    )


def parse(kind, word):
    if kind.startswith("message:"):
        return Any(kind[len("message:") :], bytes.fromhex(word))
    return {
        "bytes": bytes.fromhex,
        "text": str,
        "bool": "true".__eq__,
        "int": int,
        "double": float,
        "json": json.loads,
    }[kind](word)


def show(value):
    if value is None:
        return "none"
    # bool first: it is a subclass of int.
    if isinstance(value, bool):
        return f"bool {'true' if value else 'false'}"
    if isinstance(value, int):
        return f"int {value}"
    if isinstance(value, float):
        return f"double {value!r}"
    if isinstance(value, str):
        return f"text {encode(value)}"
    if isinstance(value, (dict, list)):
        return f"json {encode(json.dumps(value, separators=(',', ':'), ensure_ascii=False))}"
    if isinstance(value, Any):
        return f"message:{value.type_url} {value.value.hex() or '-'}"
    return f"bytes {value.hex() or '-'}"


def show_event(change):
    if change is None:
        return "closed"
    kind = change.kind.name.lower()
    if change.kind in (Kind.ENTRY_CHANGED, Kind.APPENDED):
        return f"{kind} {encode(change.member)} {encode(change.key)} {show(change.value)}"
    if change.kind == Kind.ENTRY_DELETED:
        return f"{kind} {encode(change.member)} {encode(change.key)}"
    if change.kind == Kind.MERGED:
        return f"{kind} {encode(change.key)} {show(change.value)}"
    if change.kind == Kind.TOPOLOGY:
        return f"{kind} {len(change.topology.members)} {change.topology.hash}"
    return f"{kind} {encode(change.member)}" if change.kind & Kind.MEMBERS else kind


def open_node(name, settings):
    nodes[name] = Node(**dict(setting.split("=", 1) for setting in settings))


def subscribe(node, feed, kinds, member, key, flags):
    flags = flags.split(",")
    keys = {"prefix" if "prefix" in flags else "key": key} if key else {}
    feeds[feed] = node.changes(
        kinds=Kind[kinds.upper()],
        member=member or None,
        initial="initial" in flags,
        no_self="no_self" in flags,
        **keys,
    )


def follow(node, feed, key, member, skip):
    read = node.read_journal(member, key, most=int(skip))
    feeds[feed] = node.follow(key, {member: read[-1].seq} if read else None)


def journal(node, member, key):
    entries = node.read_journal(member, key)
    return " ".join(("gap " if e.gap else "") + show(e.value) for e in entries) or "none"


def subscribe_merged(node, feed, key, how):
    feeds[feed] = node.merged_changes(key, Merge[how.upper()])


def fold(node, name, key):
    folds[name] = queue.SimpleQueue()
    feeds[name] = node.on_fold(
        key, lambda entries: math.prod(entry.value for entry in entries.values()), folds[name].put
    )


def view(node, name, what, key):
    steps = views[name] = queue.SimpleQueue()
    handlers = {
        step: lambda it, step=step: steps.put(
            f"{step} {encode(it.member)} {encode(it.key)} {show(it.value)}"
        )
        for step in ("added", "changed", "removed")
    }
    make = {"key": node.view, "prefix": node.view_prefix, "shared": node.view_shared}[what]
    feeds[name] = make(key, **handlers)


def entries(node, what, prefix):
    found = node.shared_entries(prefix) if what == "shared" else node.entries(prefix)
    return " ".join(f"{encode(it.member)}/{encode(it.key)}" for it in found) or "none"


def rank(node, key, count, tag, spread):
    how = {"count": int(count), "tag": tag or None, "zones": spread == "zones"}
    ids = " ".join(encode(member.id) for member in node.owners(key, **how))
    return f"{ids} {node.owner_place(key, **how)} {str(node.owns(key, **how)).lower()}"


def consensus(node, watch, key, field=None, *also):
    watches[watch] = node.consensus(key, field, also=dict([also]) if also else None)


def next_agreed(watch, ms):
    try:
        return show(watch.wait_next(int(ms) / 1e3).value)
    except TimeoutError:
        return "none"


def set_same(node, key, value):
    before = node.get_own(key).seq
    if not before == node.set(key, value, if_changed=True) == node.get_own(key).seq:
        return "error SEQUENCE_CHANGED"


def status_of(node, id):
    found = [member for member in node.members(departed=True) if member.id == id]
    return found[0].status.name.lower() if found else "none"


def get(node, member, key):
    entry = node.get_own(key) if member == "own" else node.get(member, key)
    return "none" if entry is None else show(entry.value)


def set_statistic(node, name, value):
    if value:
        node.set_statistic(name, int(value))
    else:
        node.delete_statistic(name)


def statistic(node, member, name):
    statistics = node.heartbeats().get(member)
    return "no_heartbeat" if statistics is None else str(statistics.get(name, "none"))


def lead(node, name, quorum):
    stack = contextlib.ExitStack()
    term = stack.enter_context(node.leading(name, quorum=int(quorum), lease=0.5))
    leads[node, name] = term, stack


def leader(node, name):
    member = node.leader(name)
    return "none" if member is None else encode(member.id)


def get_shared(node, key):
    entry = node.get_shared(key)
    return "none" if entry is None else show(entry.value)


# A command that returns no text answers "ok".
COMMANDS = {
    "address": lambda node: node.address,
    "wait_members": lambda node, count: node.wait_for_members(int(count)),
    "wait_synced": lambda node: node.wait_synced(),
    "state": lambda node: node.state.name.lower(),
    "member": status_of,
    "subscribe": subscribe,
    "append": lambda node, key, kind, word, keep: node.append(key, parse(kind, word), int(keep)),
    "echo": lambda node, topic: node.on_request(topic, lambda request: request.value),
    "request": lambda node, to, topic, kind, word: show(
        node.request(topic, parse(kind, word), to=to, timeout=60).value
    ),
    "journal": journal,
    "journal_delete": lambda node, key: node.delete_journal(key),
    "follow": follow,
    "set": lambda node, key, kind, word: node.set(key, parse(kind, word)),
    "set_ttl": lambda node, key, kind, word, ms: node.set(
        key, parse(kind, word), ttl=int(ms) / 1e3
    ),
    "set_same": lambda node, key, kind, word: set_same(node, key, parse(kind, word)),
    "delete": lambda node, key: node.delete(key),
    "get": get,
    "count": lambda node, key: str(len(node.get(key))),
    "reconfigure": lambda node, name, value: node.reconfigure(**{name: value}),
    "ban": lambda node, id: node.ban(id),
    "unban": lambda node, id: node.unban(id),
    "ban_for": lambda node, id, reason, ms: node.ban(id, reason, int(ms) / 1e3),
    "bans": lambda node: " ".join(":".join(ban[:3]).rstrip(":") for ban in node.bans()) or "none",
    "forget": lambda node, id: node.forget(id),
    "merged": lambda node, key, how: show(node.merged(key, Merge[how.upper()])),
    "subscribe_merged": subscribe_merged,
    "fold": fold,
    "view": view,
    "entries": entries,
    "rank": rank,
    "set_statistic": set_statistic,
    "statistic": statistic,
    "consensus": consensus,
    "set_held": lambda node, key, kind, word: node.set_and_wait(key, parse(kind, word)),
    "topology": lambda node: " ".join(encode(member.id) for member in node.topology().members),
    "owners": lambda node, key, count: " ".join(encode(m.id) for m in node.owners(key, int(count))),
    "owns": lambda node, key: str(node.owns(key)).lower(),
    "lead": lead,
    "leads": lambda node, name: str((node, name) in leads and leads[node, name][0].is_held).lower(),
    "resign": lambda node, name: leads[node, name][1].close(),
    "leader": leader,
    "share": lambda node, key, kind, word: node.share(key, parse(kind, word)),
    "unshare": lambda node, key: node.unshare(key),
    "get_shared": get_shared,
    "leave": lambda node: node.leave(),
    "close": lambda node: node.close(),
    "kill": lambda node: node.kill(),
}


def run(command, name, *words):
    if command == "open":
        return open_node(name, words)
    if command == "event":
        return show_event(next(feeds[name], None))
    if command == "agreed":
        entry = watches[name].entry
        return "none" if entry is None else show(entry.value)
    if command == "wait_agreed":
        return show(watches[name].wait().value)
    if command == "next_agreed":
        return next_agreed(watches[name], *words)
    if command == "folded":
        return show(folds[name].get())
    if command == "viewed":
        return views[name].get()
    if command == "unsubscribe":
        return feeds[name].close()
    return COMMANDS[command](nodes[name], *words)


for line in sys.stdin:
    try:
        answer = run(*map(decode, line.rstrip("\n").split(" ")))
    except GossipError as error:
        answer = f"error {error.name}"
    print(answer if isinstance(answer, str) else "ok", flush=True)
