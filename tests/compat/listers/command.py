"""Facts about the command: its options, exit statuses, keys of JSON and HTTP routes."""

import contextlib
import http.client
import json
import os
import re
import subprocess
import tempfile
import threading
from pathlib import Path

from checkout import PATIENCE_SECONDS, TODAY, binding, run
from listers import shape

# checkout puts tests/ on the path.
# isort: split
from support.waiting import until

gossip = binding()
ENVIRONMENT = {
    **{name: value for name, value in os.environ.items() if "CLUSTER_GOSSIP_" not in name},
    "CLUSTER_GOSSIP_BIND": "127.0.0.1:0",
}
VALUES = {"text": "x", "int": -7, "double": 0.5, "bool": True, "bytes": b"\0", "json": {"a": [1]}}
VALUES["message"] = gossip.Any("type.googleapis.com/shop.Order", b"\x08\x01")


def facts():
    yield from options("cluster-gossip")
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        script = Script(Path(folder), stack)
        parts = [script.alone, script.access, script.read, script.write]
        # The script also runs against the releases that predate these subcommands.
        usage = run(TODAY.command, "-h", env=ENVIRONMENT)
        if "\n  listen " in usage:
            parts += [script.documents, script.backups, script.messages]
        if "\n  retire " in usage:
            parts += [script.secrets, script.coordination]
        for part in (*parts, script.follow):
            # Whether the version of a departed member is still known is not guaranteed.
            yield from (fact for fact in part() if not fact.endswith(".version is null"))


def options(name, *command):
    """Reads the short help, which clap makes of the definition."""
    text = run(TODAY.command, *command, "-h", env=ENVIRONMENT)
    for short, long, value, rest in re.findall(
        r"^ +(-\w, )?(--[\w-]+)( <)?(.*)", text, re.MULTILINE
    ):
        for flag in filter(None, (short[:2], long)):
            yield f"{name} {flag}{' VALUE' if value else ''}"
        if short:
            yield f"{name} {short[:2]} is {long}"
        yield from choices(f"{name} {long}", rest)
    arguments = re.findall(r"^  ([<\[])\w+[>\]](.*)", text, re.MULTILINE)
    for count in range(sum(mark == "<" for mark, _ in arguments), len(arguments) + 1):
        yield f"{name} takes {count} arguments"
    for at, (_, rest) in enumerate(arguments):
        yield from choices(f"{name} argument {at}", rest)
    for each in re.findall(r"^  (\w[\w-]*)  ", text, re.MULTILINE):
        if each != "help":
            yield from options(f"{name} {each}", *command, each)


def choices(name, text):
    for values in re.findall(r"\[possible values: (.*?)\]", text):
        yield from (f"{name} may be {value}" for value in values.split(", "))
    # Other programs rely on these, for example on the port of `serve`.
    yield from (
        f"{name} is {value} by default" for value in re.findall(r"\[default: (.*?)\]", text)
    )


def statuses(members):
    return sorted(f"{each['id']} {each['status']}" for each in members if len(each["id"]) == 1)


def values(entries):
    return [each["value"] for each in entries]


class Script:
    """Uses the command on a sealed cluster of the members a and b, and on a plain one."""

    def __init__(self, folder, stack):
        self.stack = stack
        keys, config = folder / "keys", folder / "config"
        keys.write_text(gossip.new_key())
        self.sealed = {"cluster": "shop", "seal": "require", "keys_file": str(keys)}
        self.a = self.node("a", **self.sealed)
        self.b = self.node("b", seeds=[self.a.address], **self.sealed)
        self.a.wait_for_members(2, PATIENCE_SECONDS)
        self.b.wait_for_members(2, PATIENCE_SECONDS)
        for key, value in VALUES.items():
            self.a.set(key, value)
        self.b.set_and_wait("text", "y", ["a"], PATIENCE_SECONDS)
        config.write_text(f"# a file\nseeds={self.a.address}\ncluster=shop\nkeys_file={keys}\n")
        # Facts have these words in place of what differs from run to run.
        self.words = {"A": self.a.address, "PLAIN": self.node("p", cluster="open").address}
        self.words.update(
            KEYS=keys, CONFIG=config, FILE=folder / "file", NOWHERE=folder / "no/file"
        )

    def node(self, member, **settings):
        node = gossip.Node(id=member, bind="127.0.0.1:0", tags={"role": "db"}, **settings)
        return self.stack.enter_context(node)

    def start(self, text, **variables):
        words = [TODAY.command, *(self.words.get(word, word) for word in text.split())]
        env = {**ENVIRONMENT, **{k: str(self.words.get(v, v)) for k, v in variables.items()}}
        process = self.stack.enter_context(subprocess.Popen(words, stdout=subprocess.PIPE, env=env))
        # Ends a read of a line that never comes.
        watchdog = threading.Timer(PATIENCE_SECONDS, process.kill)
        watchdog.start()
        self.stack.callback(process.kill)
        self.stack.callback(watchdog.cancel)
        return process

    def use(self, text, select=None, **variables):
        """Facts about one call. `select` picks the values of its JSON that must stay."""
        process = self.start(text, **variables)
        lines = process.stdout.readlines()
        name = f"`{' '.join([*variables, text.removeprefix('--config CONFIG ')])}`"
        yield f"{name} ends with {process.wait()}"
        for value in map(json.loads, lines if "--json" in text else []):
            yield from shape(value, f"{name} $")
            if select:
                with contextlib.suppress(KeyError):  # the facts about its shape name the key
                    yield f"{name} has {json.dumps(select(value), sort_keys=True)}"

    def inside(self, text, select=None):
        return self.use(f"--config CONFIG {text}", select)

    def alone(self):
        for text in ("--json keygen", "man", "completions bash", "--version", "no-such", "members"):
            yield from self.use(text)
        yield from self.use("--json settings zone", lambda rows: rows[0]["name"])
        yield from self.use("settings no_such")

    def access(self):
        yield from self.use("members --address PLAIN")
        yield from self.use("members -a A -c shop --keys-file KEYS -o seal=require")
        yield from self.use("members -a A -c shop --timeout 0.1")
        yield from self.use("members -a A --setting no_such=1")
        access = {"SEEDS": "A", "CLUSTER": "shop", "KEYS_FILE": "KEYS"}
        yield from self.use("members", **{f"CLUSTER_GOSSIP_{k}": v for k, v in access.items()})

    def read(self):
        yield from self.inside("--json members", statuses)
        yield from self.inside("--json check", lambda found: [found["alive"], found["problems"]])
        yield from self.inside("--json get text", values)
        yield from self.inside("--json get --member a", values)
        yield from self.inside("--json get te --prefix -m b", values)
        yield from self.inside("--json watch text --count 1", lambda line: line["event"])
        for text in ("--json snapshot", "--json metrics", "metrics", "describe", "get nothing"):
            yield from self.inside(text)
        yield from self.inside("snapshot NOWHERE")
        yield from self.inside("snapshot FILE")
        is_whole = VALUES["message"].type_url.encode() in self.words["FILE"].read_bytes()
        yield f"the file of `snapshot` has the entries: {is_whole}"

    def write(self):
        texts = {"text": "7", "int": "-7", "double": "0.5", "bool": "true", "bytes": "x"}
        for kind, text in texts.items():
            setter = self.start(f"--config CONFIG --json set new {text} --type {kind}")
            printed = json.loads(setter.stdout.readline())
            yield from shape(printed, "`--json set` $")
            until("the entry of `set`", lambda by=printed["member"]: by in self.a.get("new"))
            yield f"`set --type {kind}` writes {self.a.get(printed['member'], 'new').value!r}"
            setter.terminate()
            yield f"`set` ends with {setter.wait()} at SIGTERM"
        yield from self.inside("set k 1 --for 0")
        yield from self.inside("set k x -t int")
        yield from self.inside(
            "--json ban x --reason full --for 3600", lambda found: found["banned"]
        )
        yield from self.inside(
            "--json describe", lambda found: 3000 < found["bans"][0]["left"] <= 3600
        )
        yield from self.inside("--json unban x", lambda found: found["banned"])

    def documents(self):
        settings = {"seeds": [self.a.address], **self.sealed}
        self.words["FILE"].write_text(json.dumps({"app": {"gossip": settings}}))
        yield from self.use("members --load FILE --format json --section app.gossip")
        yield from self.use("members --load FILE --format json --section missing")

    def backups(self):
        self.a.wait_synced(PATIENCE_SECONDS)
        self.a.wait_held(self.a.share("flag", True), ["b"], PATIENCE_SECONDS)
        yield from self.inside("--json backup FILE")
        yield from self.inside("backup NOWHERE")
        yield from self.inside("--json restore FILE", lambda found: found["unchanged"])
        yield from self.inside("restore KEYS")
        self.a.unshare("flag")

    def messages(self):
        for text in ("topics", "send jobs x", "request jobs x"):
            yield from self.inside(text)
        listener = self.start("--config CONFIG --json listen jobs --reply done")
        until("the listener is known", lambda: bool(self.a.listeners("jobs")))
        yield from self.inside("--json topics", lambda rows: [row["topic"] for row in rows])
        yield from self.inside("--json send jobs 7 --type int")
        yield from shape(json.loads(listener.stdout.readline()), "`--json listen` $")
        yield from self.inside("--json request jobs x --all --deadline 60", values)
        yield from self.inside("--json request jobs x --deadline 60")
        listener.terminate()
        yield f"`listen` ends with {listener.wait()} at SIGTERM"
        with self.a.listen("jobs", replies=True):
            self.a.wait_listening(PATIENCE_SECONDS)
            yield from self.inside("request jobs unanswered --deadline 50ms")

    def secrets(self):
        secret = {"CLUSTER_GOSSIP_SECRET": "0123456789abcdef" * 2}
        yield from self.use("--json keygen --from-secret", lambda found: found, **secret)
        yield from self.use("keygen --from-secret")
        yield from self.use("--json settings seal --effective", values, **secret)

    def coordination(self):
        """Uses a cluster of its own, so that its only finding is the ban."""
        node = self.node("q", cluster="jobs")
        self.words["JOBS"] = node.address
        for text in ("elections", "bans", "retire q"):
            yield from self.use(f"{text} -a JOBS")
        node.wait_synced(PATIENCE_SECONDS)
        self.stack.enter_context(node.leading("cron", quorum=0, lease=60))
        node.share("flag", True)
        node.ban("x", "full", 3600)
        server = self.start("--json serve --listen 127.0.0.1:0 -a JOBS")
        host = json.loads(server.stdout.readline())["url"].removeprefix("http://")
        for path, word in {"leaders": b'"cron"', "shared": b'"flag"', "health": b"full"}.items():
            until(f"the {path} route", lambda p=path, w=word: w in get(host, f"/api/{p}")[2])
            found = json.loads(get(host, f"/api/{path}")[2])
            if path == "health":
                # A busy machine can add findings of other shapes.
                found["findings"] = [it for it in found["findings"] if it["kind"] == "banned"]
            yield from shape(found, f"GET /api/{path} $")
        yield from self.use("--json elections -a JOBS", lambda rows: rows[0]["name"])
        yield from self.use("--json bans -a JOBS", lambda rows: rows[0]["reason"])
        yield from self.use("--json retire lost --exact-id -a JOBS", lambda found: found)

    def follow(self):
        """Changes the cluster while `watch` and `serve` run."""
        server = self.start("--config CONFIG --json serve --listen 127.0.0.1:0")
        host = json.loads(server.stdout.readline())["url"].removeprefix("http://")
        lines = map(json.loads, self.start("--config CONFIG --json watch").stdout)

        def event(word, about=""):
            fitting = (each for each in lines if each.get("event") == word and about in str(each))
            line = next(fitting, None)
            return list(shape(line, f"`--json watch` at the event {word} $"))

        yield from event("set", "'int'")
        self.a.delete("int")
        yield from event("deleted")
        c = self.node("c", seeds=[self.a.address], **self.sealed)
        c.wait_synced(PATIENCE_SECONDS)
        yield from event("joined", "'c'")
        c.reconfigure(tags={"role": "web"})
        yield from event("updated")
        self.a.ban("c")
        yield from event("banned")
        self.a.unban("c")
        yield from event("unbanned")
        c.close()
        yield from event("left", "'c'")
        self.a.ban("x", "full", 3600)
        self.b.kill()
        yield from event("dead")
        # `check` reports a plaintext packet as a warning, but only for a minute.
        self.start("members -a A -c shop --timeout 0.1").wait()
        yield from self.inside("--json check", lambda found: [p["kind"] for p in found["problems"]])
        yield from self.inside("--json members --all", lambda found: "b dead" in statuses(found))
        yield from self.inside("--json describe")
        self.a.set("last", 1)
        until("the ban is served", lambda: b"full" in get(host, "/api/cluster")[2])
        until("the death is served", lambda: b'"dead"' in get(host, "/api/cluster")[2])
        until("the change is served", lambda: b'"last"' in get(host, "/api/spread")[2])
        yield from routes(host)


def get(host, path):
    with contextlib.closing(http.client.HTTPConnection(host, timeout=PATIENCE_SECONDS)) as client:
        client.request("GET", path)
        answer = client.getresponse()
        return answer.status, answer.getheader("content-type", "").partition(";")[0], answer.read()


def routes(host):
    for path in (
        "",
        "metrics",
        "healthz",
        "api/cluster",
        "api/members",
        "api/entries",
        "api/spread",
    ):
        status, kind, body = get(host, f"/{path}")
        yield f"GET /{path} answers {status} {kind}"
        if kind == "application/json":
            yield from shape(json.loads(body), f"GET /{path} $")
    for query in ("key=text", "prefix=b", "member=b", "limit=1"):
        status, _, body = get(host, f"/api/entries?{query}")
        if status == 200:
            yield f"GET /api/entries?{query} has {len(json.loads(body))} entries"
