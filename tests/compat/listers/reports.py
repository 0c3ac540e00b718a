"""Facts about what the library reports: its settings, its metrics and its JSON."""

import ctypes
import json
import re
from itertools import combinations

from checkout import PATIENCE_SECONDS, binding
from listers import shape

gossip = binding()


def read(function, *arguments):
    """Calls a function of the C interface that returns a gossip_bytes."""
    library, out, size = gossip.load(), ctypes.c_void_p(), ctypes.c_size_t()
    assert function(*arguments, ctypes.byref(out)) == 0
    text = ctypes.string_at(library.gossip_bytes_data(out, ctypes.byref(size)), size.value)
    library.gossip_bytes_free(out)
    return text.decode()


def in_force(name, value):
    """Returns how a configuration reads a value back, or its error. Opens no node."""
    library, config, error = gossip.load(), ctypes.c_uint64(), ctypes.create_string_buffer(512)
    assert library.gossip_config_new(ctypes.byref(config)) == 0
    try:
        if library.gossip_config_set(config, name.encode(), value.encode(), error, len(error)):
            return f"error: {error.value.decode()}"
        return read(library.gossip_config_get, config, name.encode())
    finally:
        library.gossip_config_free(config)


def settings():
    """Defaults and bounds may change. test_stored.py checks that their values stay allowed."""
    for each in gossip.settings():
        yield f"{each.name} has the type {each.type} {each.unit}".strip()
        if each.live:
            yield f"{each.name} is live"
        if each.secret:
            yield f"{each.name} is secret"


def metrics():
    with gossip.Node(bind="127.0.0.1:0") as node:
        flat, text = node.metrics(), node.metrics_text()
    yield from (f"flat {name}" for name in flat)
    yield from re.findall(r"^# (TYPE .*)", text, re.MULTILINE)
    for name, labels in re.findall(r"^(\w+)(\{.*\})? \S+$", text, re.MULTILINE):
        pairs = re.findall(r'\w+="[^"]*"', labels)
        if name.endswith("_info"):
            yield from (f"{name} has the label {pair.partition('=')[0]}" for pair in pairs)
            continue
        # Each selector that finds the series, so that it may get another label.
        for count in range(len(pairs) + 1):
            yield from (
                f"{name}{{{','.join(some)}}}" for some in combinations(sorted(pairs), count)
            )


def json_keys():
    library, handle = gossip.load(), ctypes.c_uint64()
    assert library.gossip_open_text(b"id=a\nbind=127.0.0.1:0", ctypes.byref(handle), None, 0) == 0
    assert library.gossip_ban_with(handle, b"x", b"why", 3_600_000, None, 0) == 0
    yield from shape(json.loads(read(library.gossip_bans, handle)), "bans")
    library.gossip_close(handle)
    with (
        gossip.Node(id="a", bind="127.0.0.1:0") as a,
        gossip.Node(id="b", bind="127.0.0.1:0", seeds=[a.address]) as b,
    ):
        b.wait_synced(PATIENCE_SECONDS)
        a.wait_for_members(2, PATIENCE_SECONDS)
        b.set_and_wait("k", 1, timeout=PATIENCE_SECONDS)
        a.set_and_wait("k", 1, timeout=PATIENCE_SECONDS)
        found = [*shape(a.snapshot_json(), "snapshot"), *shape(a.offsets(), "offsets")]
    # Which keys and offsets exist depends on the moment.
    yield from (re.sub(r"\.[ab]\b", ".ID", fact) for fact in found if ".cluster:" not in fact)
