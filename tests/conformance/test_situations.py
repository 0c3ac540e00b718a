"""A host program may do anything at any time, and ends as it wants to (situations.py).

A node of this process is the witness: it counts how often each program joins, leaves and dies.
ROUNDS=20 runs each cell 20 times, several at once, because races show only then.
"""

import collections
import concurrent.futures
import functools
import itertools
import os
import shlex
import signal
import subprocess

import pytest

from driver import BUILD
from lab import Process
from support.checkout import IS_BUILT, ROOT
from support.waiting import until
from situations import LANGUAGES, cells, expected
from cluster_gossip import Kind, Node

ROUNDS = int(os.environ.get("ROUNDS", "1"))
# Number of programs that run at the same time: they must keep the machine busy.
AT_ONCE = 6
KINDS = {
    Kind.MEMBER_JOINED: "joined",
    Kind.MEMBER_RESTARTED: "restarted",
    Kind.MEMBER_LEFT: "left",
    Kind.MEMBER_DEAD: "dead",
}
NUMBERS = itertools.count(1)
# The gate plays an exit, a close and a failure.
IN_GATE = ("return", "close-everywhere", "failing-callback")


class Witness:
    """A member that counts the events of each other member."""

    def __init__(self, node):
        self.seed = node.address
        self.counts = collections.defaultdict(collections.Counter)
        node.on_change(self.note, kinds=functools.reduce(lambda a, b: a | b, KINDS))

    def note(self, change):
        self.counts[change.member][KINDS[change.kind]] += 1


@pytest.fixture(scope="module", autouse=True)
def interrupts():
    """Lets SIGINT end the programs. A shell that starts the tests in the background ignores it, and
    programs inherit that."""
    former = signal.getsignal(signal.SIGINT)
    signal.signal(signal.SIGINT, signal.default_int_handler)
    yield
    signal.signal(signal.SIGINT, former)


@pytest.fixture(scope="module")
def witness():
    with Node(cluster="situations", bind="127.0.0.1:0", log_level="off") as node:
        yield Witness(node)


@functools.cache
def built(language):
    """Builds the program of a language once. Returns its command, or the error as a text."""
    BUILD.mkdir(parents=True, exist_ok=True)
    program = LANGUAGES[language]
    if IS_BUILT:
        return shlex.split(program.command)
    build = subprocess.run(
        shlex.split(program.build), cwd=ROOT, stderr=subprocess.STDOUT, stdout=subprocess.PIPE
    )
    if build.returncode:
        return build.stdout.decode(errors="replace")
    return shlex.split(program.command)


def play(witness, language, situation):
    """Runs a program through a situation, and checks how it ends."""
    command = built(language)
    assert isinstance(command, list), f"the {language} program does not build:\n{command}"
    member = f"{situation.name}-{next(NUMBERS)}"
    settings = f"cluster=situations\nid={member}\nbind=127.0.0.1:0\nseeds={witness.seed}\n"
    with Process([*command, situation.name, settings], member, stdin=subprocess.DEVNULL) as process:
        if situation.signal and process.read_line() == "ready":
            process.send_signal(signal.Signals[situation.signal])
        process.finish()
        errors = process.log()
    status, departure = expected(language, situation)
    assert process.returncode == status, errors
    assert not errors or situation.name in ("uncaught", "sigint", "failing-callback"), errors
    counts = witness.counts[member]
    until(f"{member} is {departure}", lambda: counts["left"] + counts["dead"] > 0)
    assert counts in [{"joined": 1, kind: 1} for kind in departure.split(" or ")]


def case(language, situation):
    marks = () if situation.name in IN_GATE else pytest.mark.slow
    return pytest.param(language, situation, id=f"{language}-{situation.name}", marks=marks)


@pytest.mark.parametrize("language, situation", [case(*cell) for cell in cells()])
def test_situation(witness, language, situation):
    built(language)
    with concurrent.futures.ThreadPoolExecutor(min(AT_ONCE, ROUNDS)) as programs:
        runs = [programs.submit(play, witness, language, situation) for _ in range(ROUNDS)]
    errors = [run.exception() for run in runs if run.exception()]
    if errors:
        raise AssertionError(f"{len(errors)} of {ROUNDS} runs failed; the first:") from errors[0]
