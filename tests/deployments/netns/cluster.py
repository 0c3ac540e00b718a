"""A cluster of peer.rs processes in the lab, with a timeline and waits for the members' views.

with Lab("cut", 6) as lab:
    peers = lab.open_all()
"""

import contextlib
import json
import time

from lab import NameServer, Network, Process, Wire
from support.checkout import ROOT
from support.waiting import until

BUILD = ROOT / "build" / "netns"
# Optimized, because a debug build blocks for seconds on the largest values.
PEER = ROOT / "target" / "release" / "examples" / "netns_peer"
PORT = 4711
# The address of the switch, if it runs a DNS server.
SERVER = "10.0.0.254"


class Peer(Process):
    """A process on a host. `events` has its events, `view` the members according to them."""

    def __init__(self, lab, host, name, settings):
        self.lab, self.host, self.id = lab, host, name
        self.events, self.view = [], {}
        words = [f"{key}={value}" for key, value in settings.items()]
        super().__init__([*lab.within(host), PEER, *words], name, stderr=lab.errors)
        lab.adopt(host, self)
        ready = json.loads(self.read_line())
        assert ready.get("ready") == name, f"{name}: {ready}"

    def on_line(self, line):
        event = {"at": time.monotonic(), **json.loads(line)}
        if "event" not in event:
            super().on_line(line)
            return
        if member := event["member"]:
            # Ignore events about earlier lives of the id.
            known = self.view.get(member["id"])
            if not known or member["generation"] >= known["generation"]:
                self.view[member["id"]] = member
                if event["event"] == "removed":
                    del self.view[member["id"]]
        self.events.append(event)
        self.lab.note(self, event)

    def ask(self, *words):
        answer = json.loads(self.request(" ".join(words)))
        assert "error" not in answer and "answer" in answer, (
            f"{self.id} answers {answer} to {words}"
        )
        return answer["answer"]

    def refuses(self, *words):
        """Sends a command and returns its error message, or an empty text if it succeeds."""
        return json.loads(self.request(" ".join(words))).get("error", "")

    def told(self, word, of=None, since=0.0):
        """The events of this kind since that time, of all members or of one."""
        return [
            event
            for event in list(self.events)
            if event["event"] == word
            and event["at"] >= since
            and (of is None or (event["member"] or {}).get("id") == of)
        ]

    def texts(self, word, part, since=0.0):
        return [event["text"] for event in self.told(word, since=since) if part in event["text"]]

    def holds(self, of):
        """The status of a member at this peer, or None if the peer does not know it."""
        member = self.view.get(of)
        return member["status"] if member else None

    def usage(self):
        return self.ask("usage")


class Lab(Network):
    """The network of a scenario. Its files are build/netns/NAME.*."""

    def __init__(self, name, hosts, wire=False, **settings):
        self.name = name
        self.settings = {
            "cluster": name,
            "bind": f"0.0.0.0:{PORT}",
            "seal": "off",
            "log_level": "info",
            **settings,
        }
        self.peers = {}
        self.figures = []
        self.began = time.monotonic()
        BUILD.mkdir(parents=True, exist_ok=True)
        self.log, self.errors = BUILD / f"{name}.log", BUILD / f"{name}.stderr"
        self.log.write_text("")
        self.errors.write_text("")
        super().__init__(hosts, wire=Wire() if wire else None)

    # ---- log and figures

    def note(self, peer, event):
        member = event["member"] or {}
        words = [member.get("id"), member.get("address"), member.get("status"), event["text"]]
        self._write(f"{peer.id}: {event['event']} {' '.join(filter(None, words))}", event["at"])

    def say(self, text):
        self._write(f"--- {text}", time.monotonic())

    def _write(self, text, at):
        with self.log.open("a", encoding="utf-8") as log:
            log.write(f"{at - self.began:8.3f}  {text}\n")

    @contextlib.contextmanager
    def step(self, name):
        """Names a step of the scenario in the log and in its errors."""
        self.say(name)
        try:
            yield
        except Exception as error:
            raise AssertionError(f"{name}: {error}") from error

    def figure(self, text):
        """Records a measured figure, which no test checks."""
        self.say(text)
        self.figures.append(text)

    # ---- processes

    def open(self, host, name=None, **settings):
        """Starts a process of the library on a host."""
        name = name or f"h{host}"
        self.say(f"{name} is started on host {host}")
        peer = Peer(self, host, name, {"id": name, **self.settings, **settings})
        self.peers[name] = peer
        return peer

    def open_all(self, hosts=None):
        """Starts a process on each host, or on the first `hosts`. Waits until all see each other.

        The first two hosts are the seeds, unless the lab's settings name others.
        """
        self.settings.setdefault(
            "seeds", ",".join(f"{self.address(host)}:{PORT}" for host in (1, 2))
        )
        peers = [self.open(host) for host in self.hosts[:hosts]]
        self.whole()
        return peers

    def running(self):
        return [peer for peer in self.peers.values() if not peer.is_killed]

    def whole(self, seconds=60, peers=None):
        """Waits until each peer sees exactly these peers alive. Returns the time of that moment."""
        peers = peers or self.running()
        ids = {peer.id for peer in peers}

        def state():
            views = {
                peer.id: {one: peer.holds(one) for one in {*ids, *peer.view}} for peer in peers
            }
            return {
                peer: wrong
                for peer, view in views.items()
                if (
                    wrong := {
                        one: status
                        for one, status in view.items()
                        if (status == "alive") != (one in ids)
                    }
                )
            }

        try:
            until("all hold all alive", lambda: not state(), seconds)
        except AssertionError as error:
            raise AssertionError(f"{error}: {state()}") from None
        at = time.monotonic()

        def tables_agree():
            tables = [peer.ask("members") for peer in peers]
            alive = [{row["id"] for row in rows if row["status"] == "alive"} for rows in tables]
            return all(each == ids for each in alive) and not state()

        # A new suspicion can reach a table before its event has been read, so this is a wait too.
        until("the member tables agree with the events", tables_agree, seconds)
        return at

    def all_hold(self, status, of, peers, seconds=60):
        """Waits until a member has this status at all peers.

        Returns the seconds from the call until the first and until the last of them saw it.
        """
        since = time.monotonic()
        words = {"dead": "dead", "suspect": "suspected", "alive": "alive"}
        until(
            f"{of} is {status} at {', '.join(peer.id for peer in peers)}",
            lambda: all(peer.holds(of) == status for peer in peers),
            seconds,
        )
        times = [
            event["at"] - since for peer in peers for event in peer.told(words[status], of, since)
        ]
        return (min(times), max(times)) if times else (0.0, 0.0)

    def held_dead(self, of, since):
        """The reasons that peers have logged since then for the death of a member."""
        return {
            text.split(" is dead: ")[1]
            for peer in self.peers.values()
            for text in peer.texts("log", " is dead: ", since)
            if f"({of}) at" in text or f"member {of} at" in text
        }

    def agree(self, peers, seconds=60, entries=None):
        """Waits until all peers have the same entries of each peer. Returns the time in seconds.

        `entries` is the expected number of entries by member id.
        """
        since = time.monotonic()
        for writer in peers:

            def views(writer=writer):
                return {reader.id: reader.ask("holds", writer.id) for reader in peers}

            def equal(writer=writer, views=views):
                held = list(views().values())
                return all(one == held[0] for one in held) and (
                    entries is None or held[0][0] == entries[writer.id]
                )

            try:
                until(f"all hold the same of {writer.id}", equal, seconds)
            except AssertionError as error:
                raise AssertionError(f"{error}: {views()}, wanted {entries}") from None
        return time.monotonic() - since

    def exchange(self, peers, mark, seconds=60):
        """Each peer sets a key, and all peers read it from each. Returns the time in seconds."""
        since = time.monotonic()
        for peer in peers:
            peer.ask("set", "mark", mark)
        for reader in peers:
            for writer in peers:
                until(
                    f"{reader.id} reads what {writer.id} wrote",
                    lambda at=reader, of=writer.id: at.ask("get", of, "mark") == mark,
                    seconds,
                )
        return time.monotonic() - since

    # ---- network

    def split(self):
        """Separates the hosts with odd numbers from the other hosts and from the DNS server."""
        self.partition(self.hosts[::2])

    def name_server(self, *options, resolv=f"nameserver {SERVER}\noptions timeout:1 attempts:2\n"):
        """Starts a DNS server for all hosts. Returns a function that sets its answers."""
        self.resolv = BUILD / f"{self.name}.resolv"
        self.resolv.write_text(resolv)
        self.switch.ip(f"addr add {SERVER}/24 dev lan")
        server = NameServer(self.switch, SERVER, BUILD / self.name, *options)

        def answers(name, *of):
            self.say(f"{name} is {', '.join(f'host {host}' for host in of)}")
            server.publish((self.address(host), name) for host in of)

        return answers
