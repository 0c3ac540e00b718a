"""The rows of the benchmark. README.md describes the operations and the scenes."""

from __future__ import annotations

import json
from dataclasses import dataclass

BINDINGS = ("C", "Python", "Go", "C#", "Node.js")
LANGUAGES = (*BINDINGS, "CLI")
# C has no JSON encoder, and a view of Node.js is a subscription.
WITH_JSON = ("Python", "Go", "C#", "Node.js")
WITH_VIEWS = ("C", "Python", "Go", "C#")


def document(size: int) -> str:
    """A JSON text of about `size` bytes."""
    items = [
        {"id": 1000 + n, "name": f"customer {n}", "active": n % 3 == 0, "score": n % 97 + 0.5}
        | {"tags": ["eu-west", "gold"]}
        for n in range(max(1, size // 88))
    ]
    return json.dumps({"items": items}, separators=(",", ":"))


SMALL, LARGE = "x" * 64, "x" * 100_000
JSON_SMALL, JSON_MEDIUM, JSON_LARGE = document(100), document(10_000), document(100_000)


@dataclass(frozen=True)
class Call:
    operation: str
    key: str = ""
    value: str = ""


def redis(command: str, value: str = "") -> Call:
    return Call("redis", command, value)


@dataclass(frozen=True)
class Row:
    title: str
    scene: str
    call: Call
    #: What the call is compared with. A number is a time in seconds.
    baseline: Call | float
    #: The highest acceptable ratio of the two; None if there is no rule.
    limit: float | None = 0.5
    languages: tuple[str, ...] = BINDINGS
    #: Its time is subtracted from that of the call.
    codec: Call | None = None


def one_key() -> list[Row]:
    rows = []
    for name, key, value in (("64 B", "small", SMALL), ("100 kB", "large", LARGE)):
        write = redis("SET own", value)
        rows += [
            Row(f"set {name}", "small", Call("set", "own", value), write),
            Row(f"get {name}", "small", Call("get", key), redis(f"GET {key}")),
            Row(f"share {name}", "small", Call("share", "own", value), write),
            Row(f"append {name}", "small", Call("append", "own", value), redis(APPEND, value)),
        ]
    read = redis("GET small")
    return [
        *rows,
        Row("set beside 100,000", "entries", Call("set", "own", SMALL), redis("SET own", SMALL)),
        Row("get beside 100,000", "entries", Call("get", "small"), read),
        Row("set and delete", "small", Call("set-delete", "own", SMALL), redis("SET own", SMALL)),
        Row("flag", "small", Call("flag", "flag"), read),
        Row("flag without a value", "small", Call("flag", "absent"), redis("GET absent")),
        Row("flag with a TTL", "small", Call("flag", "flag-ttl"), read),
        Row("flag beside 100,000", "shared", Call("flag", "flag"), read),
        Row("send 64 B", "small", Call("send", "news", SMALL), redis("PUBLISH news", SMALL)),
        Row("request 64 B", "small", Call("request", "echo", SMALL), redis("ECHO", SMALL), None),
        Row("leader", "leader", Call("leader", "job"), read),
    ]


def structured() -> list[Row]:
    rows = []
    for name, text in (("100 B", JSON_SMALL), ("10 kB", JSON_MEDIUM), ("100 kB", JSON_LARGE)):
        key, encode = f"json{len(text)}", Call("encode", "", text)
        write, read = Call("set-json", "own", text), Call("get-json", key)
        store, load, decode = redis("SET own", text), redis(f"GET {key}"), Call("decode", "", text)
        rows.append(Row(f"read JSON {name}", "small", read, load, 0.5, WITH_JSON, decode))
        if text is JSON_LARGE:
            rows.append(Row(f"write JSON {name}", "small", write, encode, 1.5, WITH_JSON))
        else:
            rows.append(Row(f"write JSON {name}", "small", write, store, 0.5, WITH_JSON, encode))
    return rows


def lists() -> list[Row]:
    few, many = redis("HGETALL few"), redis("HGETALL many")
    rows = [
        Row("prefix of 10", "small", Call("prefix", "few/"), few, 1),
        Row("prefix of 10 beside 100,000", "entries", Call("prefix", "few/"), few, 1),
        Row("prefix of 100,000", "entries", Call("prefix", "many/"), many, 1),
        Row("shared prefix of 10", "small", Call("shared-prefix", "few/"), few, 1),
        Row("shared prefix of 100,000", "shared", Call("shared-prefix", "many/"), many, 1),
        Row("events of 10", "small", Call("events", "few/"), few, None),
        Row("events of 100,000", "entries", Call("events", "many/"), many, None),
        Row("journal of 10", "small", Call("journal", "few"), redis("XRANGE log-few - +"), 1),
        Row("journal of 1,000", "small", Call("journal", "many"), redis("XRANGE log-many - +"), 1),
    ]
    for title, scene, operation in (
        ("open a view", "entries", "view-open"),
        ("count a view", "entries", "view-count"),
        ("count a shared view", "shared", "shared-view-count"),
    ):
        small, large = Call(operation, "few/"), Call(operation, "many/")
        rows.append(Row(f"{title} of 10", scene, small, redis("HLEN few"), 0.5, WITH_VIEWS))
        rows.append(Row(f"{title} of 100,000", scene, large, small, CONSTANT, WITH_VIEWS))
    return rows


def membership() -> list[Row]:
    rows = []
    for size, scene in ((3, "small"), (50, "members")):
        rows += [
            Row(f"get from {size}", scene, Call("get-all", "load"), redis("HGETALL load"), 1),
            Row(f"merge {size}", scene, Call("merged", "load"), redis("HVALS load")),
            Row(f"list {size} members", scene, Call("members"), redis("HGETALL load"), 1),
            Row(f"owns among {size}", scene, Call("owns", "user-17"), redis("GET small")),
        ]
    three, fifty = Call("pick", "three"), Call("pick", "all")
    lookup = redis("GET small")
    return [
        *rows,
        Row("pick among 3", "members", three, redis("HRANDFIELD load")),
        Row("pick among 50", "members", fifty, three, CONSTANT),
        Row("pick by key among 3", "members", Call("pick-key", "three", "user-17"), lookup),
        Row("pick by key among 50", "members", Call("pick-key", "all", "user-17"), lookup),
    ]


def metrics() -> list[Row]:
    scenes = {"": "small", " with 100,000 entries": "entries", " with 100,000 shared": "shared"}
    return [
        Row(f"metrics{size}", scene, Call("metrics"), redis("INFO"), None)
        for size, scene in scenes.items()
    ]


def processes() -> list[Row]:
    python, cli, ask = ("Python",), ("CLI",), Call("redis-cli", "GET small")
    share = Call("cli", "share own text")
    return [
        Row("import", "alone", Call("start", "import"), 0.05, None, python),
        Row("join alone", "alone", Call("start", "join"), 0.1, 1, python),
        Row("first job alone", "alone", Call("start", "job"), 0.3, 1, python),
        Row("join beside a member", "small", Call("start", "join"), 0.015, 1, python),
        Row("join with 100,000 shared", "shared", Call("start", "join"), 0.22, 1, python),
        Row("close with 100,000 shared", "shared", Call("start", "close"), 0.2, 1, python),
        Row("get", "small", Call("cli", "get small"), ask, 2.5, cli),
        Row("members", "small", Call("cli", "members"), ask, 2.5, cli),
        Row("share", "small", share, Call("redis-cli", "SET own text"), None, cli),
        Row("members with 100,000 shared", "shared", Call("cli", "members"), ask, 2.5, cli),
        Row("share with 100,000 shared", "shared", share, 1.2, 1, cli),
    ]


#: The limit for a call that must not depend on the size of its input. It allows for noise.
CONSTANT = 1.5
APPEND = "XADD own-log MAXLEN ~ 10 * value"
ROWS = [*one_key(), *structured(), *lists(), *membership(), *metrics(), *processes()]
