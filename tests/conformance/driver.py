#!/usr/bin/env python3
"""Builds and runs the peers of all languages, and plays scenario.txt with them (README.md).

driver.py COMMAND...    plays the scenario with this program as the peer
"""

import functools
import itertools
import os
import pathlib
import re
import shlex
import subprocess
import sys
import time

HERE = pathlib.Path(__file__).resolve().parent
# Scripts use this module too, without the path that pytest sets.
sys.path.append(str(HERE.parent))

from lab import Process
from support.checkout import EXAMPLES, INCLUDE, IS_BUILT, LINK, ROOT
from support.waiting import LIMIT_SECONDS, until

BUILD = ROOT / "build" / "hosts"
CXX = f"c++ -std=c++23 {INCLUDE} {HERE}/peers/peer.cpp {LINK}"
# With the race detector, a race ends a program with a status other than 0. The gate does without,
# because Go would compile its standard library twice.
RACE = "-race" if os.environ.get("TEST_ALL") else ""
GO = f"{ROOT}/bindings/go/repo-go build -C {HERE}/peers/go {RACE}"
DOTNET = f"{ROOT}/tools/dotnet.sh"
# language: the command that builds its peer, the command that runs it
PEERS = {
    "C": (f"cc -std=c23 {INCLUDE} {HERE}/peers/peer.c {LINK} -o {BUILD}/c", f"{BUILD}/c"),
    "C++": (f"{CXX} -o {BUILD}/cpp", f"{BUILD}/cpp"),
    "C++ without exceptions": (
        f"{CXX} -fno-exceptions -fno-rtti -o {BUILD}/plain",
        f"{BUILD}/plain",
    ),
    "Rust": ("cargo build --locked --quiet --example peer", f"{EXAMPLES}/peer"),
    "Python": ("true", f"{sys.executable} {HERE}/peers/peer.py"),
    "Go": (f"{GO} -o {BUILD}/go .", f"{BUILD}/go"),
    "C#": (f"{ROOT}/bindings/csharp/build.sh peer", f"{DOTNET} {ROOT}/build/csharp/peer.exe"),
    "Node.js": ("true", f"node {HERE}/peers/peer.mjs"),
}
SLOW_PEERS = ["C++ without exceptions"]
LANGUAGES = [language for language in PEERS if language not in SLOW_PEERS]


@functools.cache
def built(language):
    """Builds the peer of a language and returns the command that runs it."""
    BUILD.mkdir(parents=True, exist_ok=True)
    build, command = PEERS[language]
    if not IS_BUILT:
        subprocess.run(shlex.split(build), cwd=ROOT, check=True)
    return shlex.split(command)


def escape(text):
    """A text as a word of the line protocol."""

    def one(byte):
        return chr(byte) if 0x20 < byte < 0x7F and byte not in b"%-" else f"%{byte:02X}"

    return "".join(map(one, text.encode())) or "-"


def normal(answer):
    """The answer with doubles as Python writes them, and without the hash of a topology."""
    # A malformed hash stays and makes the comparison fail.
    answer = re.sub(r"\bdouble (\S+)$", lambda match: f"double {float(match[1])!r}", answer)
    return re.sub(r"^(topology \d+) [0-9a-f]{16}$", r"\1", answer)


class Peer(Process):
    """A running peer. Its `with` block ends the process, which must exit with status 0."""

    def __init__(self, language, command=None, **options):
        self.language = language
        super().__init__(command or built(language), f"the {language} peer", **options)

    def __exit__(self, kind, *_):
        try:
            if not kind and not self.is_killed and (status := self.finish()):
                self.fail(f"exits with status {status}")
        finally:
            self.close()

    def ask(self, command):
        """Sends a command and returns the answer."""
        return self.request(command)

    def expect(self, command, expected="ok", once=False):
        """Sends a command until the answer is the expected one. "ok" and errors are final."""
        deadline = time.monotonic() + LIMIT_SECONDS
        while (answer := normal(self.ask(command))) != expected:
            if once or re.match(r"ok$|error ", answer) or time.monotonic() > deadline:
                self.fail(f"answers {answer[:99]!r}, not {expected[:99]!r}: {command[:99]}")
            time.sleep(0.01)


class Term:
    """A node of a peer leads under a name."""

    def __init__(self, peer, node, name, quorum):
        self.peer, self.which, self.quorum = peer, f"{node} {name}", quorum

    def expect(self, peer, command, expected):
        """Like peer.expect, for an answer that needs this term.

        A busy machine can cost the node its short lease at any time. Then it stands again.
        """

        def holds():
            answer = peer.ask(command)
            if answer.startswith("error "):
                peer.fail(f"answers {answer!r}, not {expected!r}: {command}")
            if answer != expected and self.peer.ask(f"leads {self.which}") == "false":
                self.peer.expect(f"resign {self.which}")
                self.peer.expect(f"lead {self.which} {self.quorum}")
            return answer == expected

        until(f"the {peer.language} peer answers {expected!r}: {command}", holds)


def play(*peers):
    """Plays scenario.txt. Each node opens in the next of the peers, in turn."""
    turns, home, term = itertools.cycle(peers), {}, None
    lines = (HERE / "scenario.txt").read_text(encoding="utf-8").splitlines()
    for number, line in enumerate(lines, 1):
        if not line or line.startswith("#"):
            continue
        once = " => " in line
        command, _, expected = line.partition(" => " if once else " -> ")
        verb, name, *words = command.split(" ")
        if verb == "open":
            home[name] = next(turns)
        elif verb in ("subscribe", "subscribe_merged", "follow", "fold", "view", "consensus"):
            home[words[0]] = home[name]
        elif verb == "lead":
            term = Term(home[name], name, *words)
        try:
            command = re.sub(
                r"@(\w)", lambda match: home[match[1]].ask(f"address {match[1]}"), command
            )
            if verb in ("leads", "leader") and not re.match(r"(none|false)$|error ", expected):
                term.expect(home[name], command, expected)
            else:
                home[name].expect(command, expected or "ok", once)
        except AssertionError as error:
            raise AssertionError(f"scenario.txt, line {number}: {line}\n{error}") from None
    assert home, "scenario.txt has no steps"


if __name__ == "__main__":
    with Peer(sys.argv[1], sys.argv[1:]) as only:
        play(only)
