"""The cffi peer (../README.md): it knows the library from its header alone, in ABI mode."""

import math
import os
import pathlib
import sys
import urllib.parse

import cffi

import header

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent))
from driver import escape  # noqa: E402

declarations, constants = header.preprocess()
ffi = cffi.FFI()
ffi.cdef(declarations)
lib = ffi.dlopen(os.environ["CLUSTER_GOSSIP_LIBRARY"])
GOSSIP = {name[len("GOSSIP_") :]: number for name, number in constants.items()}
MESSAGE = ffi.new("char[]", GOSSIP["ERRBUF"])
WITH_MESSAGE = (MESSAGE, len(MESSAGE))
TAG = 7

nodes, queues, subs, folds, watches, terms = {}, {}, {}, {}, {}, {}


class Failed(Exception):
    """The name of a status that is not GOSSIP_OK."""


def check(status):
    if status != GOSSIP["OK"]:
        raise Failed(ffi.string(lib.gossip_status_name(status)).decode())


def written(kind, function, *arguments, then=()):
    """What a function writes through its last parameter, or through the last before `then`."""
    out = ffi.new(f"{kind} *")
    check(function(*arguments, out, *then))
    return out[0]


def items(kind, function, *arguments):
    """The list that a function makes, and pointers to its items, which live as long as the list."""
    made = ffi.gc(
        written(f"gossip_{kind} *", function, *arguments), getattr(lib, f"gossip_{kind}_free")
    )
    length, at = getattr(lib, f"gossip_{kind}_len"), getattr(lib, f"gossip_{kind}_at")
    return made, [at(made, index) for index in range(length(made))]


def data(accessor, pointer):
    """The bytes behind an accessor that returns a pointer and a length."""
    length = ffi.new("size_t *")
    start = accessor(pointer, length)
    return ffi.buffer(start, length[0])[:]


def word(accessor, pointer):
    return escape(data(accessor, pointer).decode())


def name_of(prefix, number):
    """The constant with this number, as in GOSSIP_STATE_JOINED, without its prefix."""
    return next(
        name[len(prefix) :].lower()
        for name, each in GOSSIP.items()
        if name.startswith(prefix) and each == number
    )


def show(entry):
    kind = lib.gossip_entry_value_kind(entry)
    if kind == GOSSIP["VALUE_NONE"]:
        return "none"
    if kind == GOSSIP["VALUE_TEXT"]:
        return f"text {word(lib.gossip_entry_text, entry)}"
    if kind == GOSSIP["VALUE_BOOL"]:
        return f"bool {'true' if written('int32_t', lib.gossip_entry_bool, entry) else 'false'}"
    if kind == GOSSIP["VALUE_INT"]:
        return f"int {written('int64_t', lib.gossip_entry_int, entry)}"
    if kind == GOSSIP["VALUE_DOUBLE"]:
        return f"double {written('double', lib.gossip_entry_double, entry)!r}"
    if kind == GOSSIP["VALUE_JSON"]:
        return f"json {word(lib.gossip_entry_value, entry)}"
    type_url = data(lib.gossip_entry_type_url, entry).decode()
    value = data(lib.gossip_entry_value, entry).hex() or "-"
    return f"message:{type_url} {value}" if type_url else f"bytes {value}"


def put(node, key, kind, text, ttl_ms=0, flags=0, keep=None, shared=False):
    """Sets an entry and returns its sequence number. With `keep` appends it to a journal."""
    key, options = (key, len(key)), (int(ttl_ms), flags) if keep is None else (int(keep),)
    put_plain = lib.gossip_set_plain if keep is None else lib.gossip_append_plain
    put_typed = lib.gossip_set_with if keep is None else lib.gossip_append
    if shared:
        put_plain, put_typed = lib.gossip_share_plain, lib.gossip_share
    plain = {
        b"text": ("TEXT", lambda: text),
        b"bool": ("BOOL", lambda: bytes([text == b"true"])),
        b"json": ("JSON", lambda: text),
        b"int": ("INT", lambda: bytes(ffi.buffer(ffi.new("int64_t *", int(text))))),
        b"double": ("DOUBLE", lambda: bytes(ffi.buffer(ffi.new("double *", float(text))))),
    }
    if kind in plain:
        name, convert = plain[kind]
        value = convert()
        return written(
            "uint64_t",
            put_plain,
            node,
            *key,
            GOSSIP[f"VALUE_{name}"],
            value,
            len(value),
            *options,
            then=WITH_MESSAGE,
        )
    value = bytes.fromhex(text.decode())
    return written(
        "uint64_t",
        put_typed,
        node,
        *key,
        kind.partition(b":")[2],
        value,
        len(value),
        *options,
        then=WITH_MESSAGE,
    )


def journal(node, member, key):
    made, entries = items("entries", lib.gossip_journal_get, node, member, key, len(key), 0, 100)
    words = [("gap " if lib.gossip_entry_gap(each) else "") + show(each) for each in entries]
    return " ".join(words) or "none"


def follow(node, name, key, member, skip):
    made, read = items("entries", lib.gossip_journal_get, node, member, key, len(key), 0, int(skip))
    positions = b"%d %s" % (lib.gossip_entry_seq(read[-1]), member) if read else ffi.NULL
    queues[name] = written("gossip_queue", lib.gossip_queue_new, 0)
    subs[name] = written(
        "gossip_sub",
        lib.gossip_subscribe_queue_with,
        node,
        GOSSIP["EVENT_APPENDED"],
        ffi.NULL,
        key,
        len(key),
        GOSSIP["SUB_INITIAL"],
        positions,
        queues[name],
        TAG,
        then=WITH_MESSAGE,
    )


def set_same(node, key, kind, text):
    _, [entry] = items("entries", lib.gossip_get_own, node, key, len(key))
    if put(node, key, kind, text, flags=GOSSIP["SET_IF_CHANGED"]) != lib.gossip_entry_seq(entry):
        return "error SEQUENCE_CHANGED"


def get(node, member, key):
    own = member == b"own"
    arguments = (
        (lib.gossip_get_own, node, key, len(key))
        if own
        else (lib.gossip_get, node, member, key, len(key), 0)
    )
    made, entries = items("entries", *arguments)
    return show(entries[0]) if entries else "none"


def count(node, key):
    return str(len(items("entries", lib.gossip_get, node, ffi.NULL, key, len(key), 0)[1]))


def member(node, wanted):
    made, members = items("members", lib.gossip_members_get, node, GOSSIP["GET_DEPARTED"])
    found = [
        lib.gossip_member_status(each)
        for each in members
        if data(lib.gossip_member_id, each) == wanted
    ]
    return name_of("MEMBER_", found[0]) if found else "none"


def address(node):
    made, [me] = items("members", lib.gossip_self, node)
    return data(lib.gossip_member_address, me).decode()


def subscribe(node, name, kinds, of, key, flags):
    mask = GOSSIP[f"EVENTS_{kinds.decode().upper()}"]
    bits = sum(GOSSIP[f"SUB_{flag.upper()}"] for flag in flags.decode().split(",") if flag)
    queues[name] = written("gossip_queue", lib.gossip_queue_new, 0)
    subs[name] = written(
        "gossip_sub",
        lib.gossip_subscribe_queue,
        node,
        mask,
        of or ffi.NULL,
        key or ffi.NULL,
        len(key),
        bits,
        queues[name],
        TAG,
    )


def event(name):
    made, [taken] = items("events", lib.gossip_queue_take, queues[name], 1, -1)
    assert lib.gossip_event_tag(taken) == TAG
    words = [name_of("EVENT_", lib.gossip_event_kind(taken))]
    entry, about = lib.gossip_event_entry(taken), lib.gossip_event_member(taken)
    if words[0] == "merged":
        return f"merged {word(lib.gossip_entry_key, entry)} {show(entry)}"
    if entry:
        words += names(entry)
    if words[0] in ("entry_changed", "appended"):
        words.append(show(entry))
    if about:
        words.append(word(lib.gossip_member_id, about))
    if words[0] == "topology":
        words += [str(lib.gossip_event_code(taken)), word(lib.gossip_event_text, taken)]
    return " ".join(words)


def rows(function, *arguments):
    """The rows of a table, each with its first three texts and its number."""
    table = ffi.gc(written("gossip_table *", function, *arguments), lib.gossip_table_free)
    for row in range(lib.gossip_table_len(table)):
        texts = [lib.gossip_table_text(table, row, column, ffi.NULL) for column in (0, 1, 2)]
        texts = [ffi.string(text).decode() if text else "" for text in texts]
        yield (*texts, lib.gossip_table_number(table, row))


def bans(node):
    words = [":".join(row[:3]).rstrip(":") for row in rows(lib.gossip_bans_get, node)]
    return " ".join(words) or "none"


def merged(node, key, how):
    merge = GOSSIP[f"MERGE_{how.decode().upper()}"]
    made, entries = items("entries", lib.gossip_merge, node, key, len(key), merge)
    return show(entries[0]) if entries else "none"


def subscribe_merged(node, name, key, how):
    queues[name] = written("gossip_queue", lib.gossip_queue_new, 0)
    arguments = (node, key, len(key), GOSSIP[f"MERGE_{how.decode().upper()}"], queues[name], TAG)
    subs[name] = written("gossip_sub", lib.gossip_merge_queue, *arguments, then=WITH_MESSAGE)


def fold(node, name, key):
    def products(last=None):
        while event(name) != "closed":
            made, entries = items("entries", lib.gossip_get, node, ffi.NULL, key, len(key), 0)
            product = math.prod(written("int64_t", lib.gossip_entry_int, each) for each in entries)
            if product != last:
                yield (last := product)

    subscribe(node, name, b"all", b"", key, b"initial")
    folds[name] = products()


def view(node, name, what, key):
    flags = {b"key": b"view", b"prefix": b"view,prefix", b"shared": b"view,prefix,shared"}[what]
    subscribe(node, name, b"entries", b"", key, flags)


def names(entry):
    return [word(lib.gossip_entry_member, entry), word(lib.gossip_entry_key, entry)]


def viewed(name):
    made, [taken] = items("events", lib.gossip_queue_take, queues[name], 1, -1)
    if not (entry := lib.gossip_event_entry(taken)):
        return viewed(name)
    return " ".join([name_of("VIEW_", lib.gossip_event_code(taken)), *names(entry), show(entry)])


def list_entries(node, what, prefix):
    flags = GOSSIP["GET_PREFIX"] | (GOSSIP["GET_SHARED"] if what == b"shared" else 0)
    made, entries = items("entries", lib.gossip_get, node, ffi.NULL, prefix, len(prefix), flags)
    return " ".join("/".join(names(each)) for each in entries) or "none"


def set_statistic(node, name, value):
    if value:
        check(lib.gossip_statistic_set(node, name, int(value), *WITH_MESSAGE))
    else:
        check(lib.gossip_statistic_delete(node, name, *WITH_MESSAGE))


def statistic(node, of, name):
    key = b"cluster:heartbeat"
    made, entries = items("entries", lib.gossip_get, node, of, key, len(key), 0)
    if not entries:
        return "no_heartbeat"
    heartbeat = data(lib.gossip_entry_value, entries[0])
    statistics = rows(lib.gossip_statistics_read, heartbeat, len(heartbeat))
    return str({each: number for each, *_, number in statistics}.get(name.decode(), "none"))


def consensus(node, name, key, field=ffi.NULL, other=None, other_field=None):
    watches[name] = written(
        "gossip_watch",
        lib.gossip_watch_consensus,
        node,
        key,
        len(key),
        field,
        0,
        ffi.NULL,
        then=WITH_MESSAGE,
    )
    if other:
        check(lib.gossip_watch_key(watches[name], other, len(other), other_field, *WITH_MESSAGE))


def agreed(name, timeout_ms, flags=0):
    found = ffi.new("gossip_entries **")
    status = lib.gossip_watch_wait(watches[name], flags, timeout_ms, found, ffi.NULL, 0)
    if status == GOSSIP["ERR_TIMEOUT"]:
        return "none"
    check(status)
    text = show(lib.gossip_entries_at(found[0], 0))
    lib.gossip_entries_free(found[0])
    return text


def set_held(node, key, kind, value):
    seq = put(node, key, kind, value)
    check(lib.gossip_wait_held(node, seq, GOSSIP["HELD_ALL"], ffi.NULL, 0, -1, *WITH_MESSAGE))


def topology(node):
    made = ffi.gc(
        written("gossip_topology *", lib.gossip_topology_get, node), lib.gossip_topology_free
    )
    members = lib.gossip_topology_members(made)
    each = [lib.gossip_members_at(members, i) for i in range(lib.gossip_members_len(members))]
    return " ".join(word(lib.gossip_member_id, member) for member in each)


def ids(function, *arguments):
    made, members = items("members", function, *arguments)
    return " ".join(word(lib.gossip_member_id, each) for each in members) or "none"


def owns(node, key):
    place = written("size_t", lib.gossip_owns, node, key, len(key), 1, ffi.NULL, 0)
    return "true" if place else "false"


def rank(node, key, count, tag, spread):
    flags = GOSSIP["OWNERS_ZONES"] if spread else 0
    arguments = (node, key, len(key), int(count), tag or ffi.NULL, flags)
    place = written("size_t", lib.gossip_owns, *arguments)
    return f"{ids(lib.gossip_owners, *arguments)} {place} {'true' if place else 'false'}"


def term_of(watch):
    return written("uint64_t", lib.gossip_leads, watch, then=[ffi.new("int64_t *")])


def lead(node, name, quorum):
    arguments = (node, name, len(name), int(quorum), 500)
    watch = written("gossip_watch", lib.gossip_watch_leader, *arguments, then=WITH_MESSAGE)
    while not (term := term_of(watch)):
        check(lib.gossip_watch_wait(watch, 0, -1, ffi.NULL, *WITH_MESSAGE))
    terms[name] = watch, term


def leads(_, name):
    return "true" if name in terms and term_of(terms[name][0]) == terms[name][1] else "false"


def get_shared(node, key):
    arguments = (node, ffi.NULL, key, len(key), GOSSIP["GET_SHARED"])
    made, entries = items("entries", lib.gossip_get, *arguments)
    return show(entries[0]) if entries else "none"


def leave(node):
    """A node has left even if too few members acknowledged it in time: one of them may be dead."""
    status = lib.gossip_leave(node, -1)
    check(GOSSIP["OK"] if status == GOSSIP["ERR_TIMEOUT"] else status)


def close(node):
    leave(node)
    check(lib.gossip_close(node))


# A command that returns no text answers "ok".
COMMANDS = {
    "address": address,
    "wait_members": lambda node, alive: check(lib.gossip_wait_for_members(node, int(alive), -1)),
    "wait_synced": lambda node: check(lib.gossip_wait_synced(node, -1)),
    "state": lambda node: name_of("STATE_", written("int32_t", lib.gossip_state, node)),
    "member": member,
    "subscribe": subscribe,
    "append": lambda node, key, kind, text, keep: put(node, key, kind, text, keep=keep),
    "journal": journal,
    "journal_delete": lambda node, key: check(
        lib.gossip_journal_delete_seq(node, key, len(key), ffi.NULL, *WITH_MESSAGE)
    ),
    "follow": follow,
    "set": put,
    "set_ttl": put,
    "set_same": set_same,
    "delete": lambda node, key: check(
        lib.gossip_delete_seq(node, key, len(key), ffi.NULL, *WITH_MESSAGE)
    ),
    "get": get,
    "count": count,
    "reconfigure": lambda node, name, value: check(
        lib.gossip_reconfigure(node, name, value, *WITH_MESSAGE)
    ),
    "ban": lambda node, of: check(lib.gossip_ban(node, of, *WITH_MESSAGE)),
    "ban_for": lambda node, of, reason, ms: check(
        lib.gossip_ban_with(node, of, reason, int(ms), *WITH_MESSAGE)
    ),
    "forget": lambda node, of: check(lib.gossip_forget(node, of, *WITH_MESSAGE)),
    "merged": merged,
    "subscribe_merged": subscribe_merged,
    "fold": fold,
    "view": view,
    "entries": list_entries,
    "rank": rank,
    "unban": lambda node, of: check(lib.gossip_unban(node, of, *WITH_MESSAGE)),
    "bans": bans,
    "set_statistic": set_statistic,
    "statistic": statistic,
    "consensus": consensus,
    "set_held": set_held,
    "topology": topology,
    "owners": lambda node, key, count: ids(
        lib.gossip_owners, node, key, len(key), int(count), ffi.NULL, 0
    ),
    "owns": owns,
    "lead": lead,
    "leads": leads,
    "resign": lambda _, name: check(lib.gossip_watch_free(terms.pop(name)[0])),
    "leader": lambda node, name: ids(lib.gossip_leader, node, name, len(name)),
    "share": lambda node, key, kind, text: put(node, key, kind, text, shared=True),
    "unshare": lambda node, key: check(
        lib.gossip_unshare(node, key, len(key), ffi.NULL, *WITH_MESSAGE)
    ),
    "get_shared": get_shared,
    "leave": leave,
    "kill": lambda node: check(lib.gossip_close(node)),
    "close": close,
}


def run(command, name, *words):
    if command == b"open":
        nodes[name] = written(
            "gossip_node", lib.gossip_open_text, b"\n".join(words), then=WITH_MESSAGE
        )
    elif command == b"event":
        return event(name)
    elif command == b"agreed":
        return agreed(name, 0)
    elif command == b"wait_agreed":
        return agreed(name, -1)
    elif command == b"next_agreed":
        return agreed(name, int(words[0]), GOSSIP["WATCH_NEXT"])
    elif command == b"folded":
        return f"int {next(folds[name])}"
    elif command == b"viewed":
        return viewed(name)
    elif command == b"unsubscribe":
        check(lib.gossip_unsubscribe(subs[name]))
        check(lib.gossip_queue_free(queues[name]))
    else:
        return COMMANDS[command.decode()](nodes[name], *words)


assert lib.gossip_abi_version() == GOSSIP["ABI_VERSION"]
for line in sys.stdin:
    try:
        answer = run(
            *(
                b"" if each == "-" else urllib.parse.unquote_to_bytes(each)
                for each in line.rstrip("\n").split(" ")
            )
        )
    except Failed as error:
        answer = f"error {error}"
    print(answer if isinstance(answer, str) else "ok", flush=True)
