"""Clusters in network namespaces: hosts, cables, firewalls, a DNS server and the processes.

    with Lab("cut", 6) as lab:
        ...

Each lab has a namespace for its switch, and one for each host. The address of host N is 10.0.0.N,
and exists only in these namespaces, so that labs can run at the same time. The end of the `with`
block removes all namespaces.
"""

import contextlib
import fcntl
import heapq
import json
import os
import pathlib
import queue
import random
import select
import signal
import struct
import subprocess
import threading
import time

from support.checkout import RELEASE, ROOT
from support.namespaces import Namespace, UnavailableError
from support.waiting import until

BUILD = ROOT / "build" / "netns"
PEER = RELEASE / "examples" / "netns_peer"
PORT = 4711
# Ends a wait for an answer that never comes.
ANSWER_SECONDS = 60


def why_not(needs_dns=True):
    """Returns the reason why this machine cannot run a lab, or an empty text if it can."""
    if os.geteuid() != 0:
        return "network namespaces need root"
    try:
        with Namespace() as trial:
            trial.ip("link add p0 type bridge", "link add eth0 type veth peer name p1")
            trial.run("nft", "-f", "-", text=BLOCK.format(port="p1", match="meta l4proto udp"))
            os.close(os.open("/dev/net/tun", os.O_RDWR))
            if needs_dns:
                trial.run("dnsmasq", "--version")
    except (OSError, UnavailableError) as error:
        return f"this system cannot simulate the hosts: {error}".strip().replace("\n", " ")
    return ""


# Drops packets from a host as they enter the switch. With a rule on the host itself, sending would
# fail there.
BLOCK = """
table netdev block_{port} {{
    chain from_host {{
        type filter hook ingress device {port} priority 0;
        {match} drop
    }}
}}
"""
# Drops packets to a host as they arrive there.
BLOCK_IN = """
table ip block {{
    chain in {{
        type filter hook input priority 0;
        {match} drop
    }}
}}
"""


class Peer:
    """A process on a host. `events` has its events, `view` the members according to them."""

    def __init__(self, lab, host, name, settings):
        self.lab, self.host, self.id = lab, host, name
        self.events, self.view = [], {}
        self.answers = queue.Queue()
        self.killed = False
        words = [f"{key}={value}" for key, value in settings.items()]
        self.process = subprocess.Popen(
            [*lab.within(host), str(PEER), *words],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=lab.errors,
            text=True,
            encoding="utf-8",
        )
        self.reader = threading.Thread(target=self._read, daemon=True)
        self.reader.start()
        ready = self.answers.get(timeout=ANSWER_SECONDS)
        assert ready.get("ready") == name, f"{name}: {ready}"

    def _read(self):
        for line in self.process.stdout:
            line = json.loads(line)
            if "event" not in line:
                self.answers.put(line)
                continue
            member = line["member"]
            if member:
                # Ignore events about earlier lives of the id.
                known = self.view.get(member["id"])
                if not known or member["generation"] >= known["generation"]:
                    self.view[member["id"]] = member
                    if line["event"] == "removed":
                        del self.view[member["id"]]
            event = {"at": time.monotonic(), **line}
            self.events.append(event)
            self.lab.note(self, event)
        self.answers.put({"ended": self.process.poll()})

    def ask(self, *words):
        self.process.stdin.write(" ".join(words) + "\n")
        self.process.stdin.flush()
        answer = self.answers.get(timeout=ANSWER_SECONDS)
        assert "error" not in answer and "answer" in answer, (
            f"{self.id} answers {answer} to {words}"
        )
        return answer["answer"]

    def refuses(self, *words):
        """Sends a command and returns its error message, or an empty text if it succeeds."""
        self.process.stdin.write(" ".join(words) + "\n")
        self.process.stdin.flush()
        return self.answers.get(timeout=ANSWER_SECONDS).get("error", "")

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

    def stop(self):
        self.process.send_signal(signal.SIGSTOP)

    def go_on(self):
        self.process.send_signal(signal.SIGCONT)

    def kill(self):
        self.killed = True
        self.process.kill()
        self.process.wait()
        self.reader.join(timeout=ANSWER_SECONDS)

    def usage(self):
        return self.ask("usage")


class Wire(threading.Thread):
    """A switch in this process that loses, delays and changes frames. Not every kernel has netem.

    The eth0 of its hosts are TAP devices.
    """

    def __init__(self, seed):
        super().__init__(daemon=True)
        self.random = random.Random(seed)
        self.loss = 0.0
        self.jitter = 0.0
        self.flips = 0.0
        # Larger frames vanish.
        self.largest = 65536
        self.ports = {}
        self.passed = self.lost = self.flipped = 0
        self.learnt = {}
        self.ended = False

    def plug(self, namespace):
        """Creates eth0 of a namespace and connects it to this switch."""
        with namespace.entered():
            fd = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
        # TUNSETIFF; IFF_TAP, IFF_NO_PI
        fcntl.ioctl(fd, 0x400454CA, struct.pack("16sH22x", b"eth0", 0x0002 | 0x1000))
        self.ports[fd] = namespace

    def run(self):
        poll = select.poll()
        for fd in self.ports:
            poll.register(fd, select.POLLIN)
        waiting, number = [], 0
        while not self.ended:
            now = time.monotonic()
            while waiting and waiting[0][0] <= now:
                _, _, fd, frame = heapq.heappop(waiting)
                try:
                    os.write(fd, frame)
                except OSError:
                    self.lost += 1
            pause = min(waiting[0][0] - now, 0.2) if waiting else 0.2
            for fd, _ in poll.poll(max(0, int(pause * 1000))):
                try:
                    frame = os.read(fd, 65536)
                except OSError:
                    continue
                self.learnt[frame[6:12]] = fd
                if len(frame) > self.largest or self.random.random() < self.loss:
                    self.lost += 1
                    continue
                self.passed += 1
                if self.random.random() < self.flips:
                    frame = self.flip(frame)
                to = self.learnt.get(frame[0:6])
                for out in [to] if to else [other for other in self.ports if other != fd]:
                    number += 1
                    heapq.heappush(
                        waiting,
                        (
                            time.monotonic() + self.random.uniform(0, self.jitter),
                            number,
                            out,
                            frame,
                        ),
                    )

    def flip(self, frame):
        """Flips a bit in the payload of a UDP frame. Returns frames of other protocols unchanged.

        Removes the optional UDP checksum (RFC 768), so that the receiver's system accepts it.
        """
        payload = 14 + 20 + 8
        # IPv4 without options, not a fragment, UDP
        if (
            len(frame) <= payload
            or frame[12:15] != b"\x08\x00\x45"
            or frame[20] & 0x3F
            or frame[21]
            or frame[23] != 17
        ):
            return frame
        self.flipped += 1
        frame = bytearray(frame)
        frame[payload - 2 : payload] = b"\0\0"
        bit = self.random.randrange(payload * 8, len(frame) * 8)
        frame[bit // 8] ^= 1 << bit % 8
        return bytes(frame)

    def end(self):
        self.ended = True
        if self.is_alive():
            self.join()
        for fd in self.ports:
            os.close(fd)


class Lab:
    """The hosts and the switch of a test.

    The switch has two halves with a cable between them. One half has the hosts with odd numbers,
    the other those with even numbers.
    """

    def __init__(self, name, hosts, wire=False, **settings):
        self.name, self.hosts = name, range(1, hosts + 1)
        self.settings = {
            "cluster": name,
            "bind": f"0.0.0.0:{PORT}",
            "log_level": "info",
            **settings,
        }
        self.switch = None
        self.namespaces = {}
        self.wire = Wire(1) if wire else None
        self.peers = {}
        self.others = []
        self.figures = []
        self.start = time.monotonic()
        BUILD.mkdir(parents=True, exist_ok=True)
        self.log = open(BUILD / f"{name}.log", "w")
        self.errors = open(BUILD / f"{name}.stderr", "w")
        self.resolv = None

    def namespace(self, host):
        return self.namespaces[host]

    def address(self, host):
        return f"10.0.0.{host}"

    def within(self, host):
        """The beginning of a command line that runs on a host."""
        command = [*self.namespace(host).prefix]
        if self.resolv:
            command += [
                "sh",
                "-c",
                'mount --bind "$0" /etc/resolv.conf && exec "$@"',
                str(self.resolv),
            ]
        return command

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            self.switch = stack.enter_context(Namespace())
            self.switch.ip("link add cable1 type veth peer name cable0")
            for half in (0, 1):
                self.switch.ip(
                    f"link add half{half} up type bridge",
                    f"link set cable{half} master half{half} up",
                )
            for host in self.hosts:
                namespace = self.namespaces[host] = stack.enter_context(Namespace(self.switch))
                if self.wire:
                    self.wire.plug(namespace)
                    namespace.ip("link set eth0 up", f"addr add {self.address(host)}/24 dev eth0")
                else:
                    namespace.connect(
                        self.switch, f"p{host}", f"half{host % 2}", self.address(host)
                    )
            if self.wire:
                self.wire.start()
                stack.callback(self.wire.end)
            self.cleanup = stack.pop_all()
        return self

    def __exit__(self, *_):
        for process in [peer.process for peer in self.peers.values()] + self.others:
            if process.poll() is None:
                process.kill()
            process.wait()
        self.cleanup.close()

    # ---- log and figures

    def note(self, peer, event):
        member = event["member"] or {}
        words = [member.get("id"), member.get("address"), member.get("status"), event["text"]]
        self.say(
            f"{peer.id}: {event['event']} {' '.join(word for word in words if word)}", event["at"]
        )

    def say(self, text, at=None):
        if not self.log.closed:
            print(
                f"{(at or time.monotonic()) - self.start:8.3f}  {text}", file=self.log, flush=True
            )

    @contextlib.contextmanager
    def step(self, name):
        """Names a step of the scenario in the log and in its errors."""
        self.say(f"--- {name}")
        try:
            yield
        except Exception as error:
            raise AssertionError(f"{name}: {error}") from error

    def figure(self, text):
        """Records a measured figure, which no test checks."""
        self.say(f"--- {text}")
        self.figures.append(text)

    # ---- processes

    def open(self, host, name=None, **settings):
        """Starts a process of the library on a host."""
        name = name or f"h{host}"
        self.say(f"--- {name} is started on host {host}")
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
        return [peer for peer in self.peers.values() if not peer.killed]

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
        # The events agree. The table of members must agree too.
        for peer in peers:
            alive = {member["id"] for member in peer.ask("members") if member["status"] == "alive"}
            assert alive == ids, (
                f"{peer.id} has {sorted(alive)} in its table, and was told {peer.view}"
            )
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

            def views():
                return {reader.id: reader.ask("holds", writer.id) for reader in peers}

            def equal():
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
                    lambda: reader.ask("get", writer.id, "mark") == mark,
                    seconds,
                )
        return time.monotonic() - since

    # ---- faults

    def unplug(self, host):
        self.say(f"--- the cable of host {host} is cut")
        self.switch.ip(f"link set p{host} down")

    def plug(self, host):
        self.say(f"--- the cable of host {host} is back")
        self.switch.ip(f"link set p{host} up")

    def split(self):
        self.say("--- the switch is split")
        self.switch.ip("link set cable0 down")

    def join(self):
        self.say("--- the switch is whole")
        self.switch.ip("link set cable0 up")

    def block_from(self, host, match):
        """Drops packets from a host that match an nftables expression."""
        self.say(f"--- what comes from host {host} is dropped: {match}")
        self.switch.run("nft", "-f", "-", text=BLOCK.format(port=f"p{host}", match=match))

    def block_to(self, host, match):
        """Drops packets to a host that match an nftables expression."""
        self.say(f"--- what goes to host {host} is dropped: {match}")
        self.namespace(host).run("nft", "-f", "-", text=BLOCK_IN.format(match=match))

    def unblock(self, host):
        self.say(f"--- nothing is dropped at host {host}")
        # Declare each table first, so that deleting it is no error if it does not exist.
        for namespace, table in (
            (self.switch, f"netdev block_p{host}"),
            (self.namespace(host), "ip block"),
        ):
            namespace.run("nft", "-f", "-", text=f"table {table}\ndelete table {table}\n")

    def move(self, host, address):
        """Changes the address of a host."""
        self.say(f"--- host {host} gets the address {address}")
        self.namespace(host).ip(
            f"addr del {self.address(host)}/24 dev eth0",
            f"addr add {address}/24 dev eth0",
        )

    def name_server(self):
        """Starts a DNS server for all hosts. Returns a function that sets its answers."""
        hosts, config = BUILD / f"{self.name}.hosts", BUILD / f"{self.name}.resolv"
        hosts.write_text("")
        config.write_text("nameserver 10.0.0.254\noptions timeout:1 attempts:2\n")
        self.resolv = config
        self.switch.ip("addr add 10.0.0.254/24 dev half0")
        server = subprocess.Popen(
            [
                *self.switch.prefix,
                "dnsmasq",
                "--keep-in-foreground",
                "--conf-file=/dev/null",
                "--no-resolv",
                "--no-hosts",
                f"--addn-hosts={hosts}",
                "--user=root",
                "--pid-file",
                "--log-facility=-",
            ],
            stdin=subprocess.DEVNULL,
            stdout=self.errors,
            stderr=self.errors,
        )
        self.others.append(server)
        until(
            "the DNS server has started",
            lambda: "started" in pathlib.Path(self.errors.name).read_text(),
            ANSWER_SECONDS,
        )

        def answers(name, *of):
            self.say(f"--- {name} is {', '.join(f'host {host}' for host in of)}")
            hosts.write_text("".join(f"{self.address(host)} {name}\n" for host in of))
            assert server.poll() is None, "the DNS server has ended"
            server.send_signal(signal.SIGHUP)

        return answers
