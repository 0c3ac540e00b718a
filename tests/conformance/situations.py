"""The table of situations that a host program gets into, and what is expected of each language.

test_situations.py plays it. README.md says how a program joins.
"""

import dataclasses
import os
import re
import subprocess
import sys

from driver import BUILD, DOTNET, RACE
from support.checkout import EXAMPLES, INCLUDE, LINK, ROOT

LEFT, DEAD = "left", "dead"
# The library cannot send the notice if the exiting thread holds one of its locks.
EITHER = "left or dead"


@dataclasses.dataclass(frozen=True)
class Situation:
    """What a program does once it is a member, and how it ends.

    `status` is the exit status, or the negative number of a signal. `departure` is what the other
    members see. `signal` is sent to the program.
    """

    name: str
    text: str
    status: int = 3
    departure: str = LEFT
    signal: str = ""


SITUATIONS = [
    # Exit
    Situation("return", "returns from main, with its node open and threads in all calls"),
    Situation("exit", "calls exit in the main thread"),
    Situation("exit-in-thread", "calls exit in a thread, while the main thread waits in a call"),
    Situation("exit-in-callback", "calls exit in a callback of the node"),
    Situation("exit-handlers", "closes its node in handlers from before and after the opening"),
    Situation("exit-in-callback-closes", "calls exit in a callback; a handler closes the node"),
    Situation("exit-joins-reader", "closes its node in an exit handler, and waits for a reader"),
    Situation("exit-unnoticed", "exits while threads and an early handler tolerate no error"),
    Situation("exit-on-signal", "turns SIGTERM into an exit, amid calls", signal="SIGTERM"),
    Situation("open-at-exit", "opens, uses and closes a node in an exit handler"),
    Situation("scope-ends", "returns from main, whose variable owns the node"),
    Situation("quick-exit", "calls quick_exit"),
    Situation("immediate-exit", "calls _exit, which runs no handler", departure=DEAD),
    Situation("uncaught", "raises an exception that nobody catches"),
    Situation("sigterm", "gets SIGTERM", -15, DEAD, signal="SIGTERM"),
    Situation("sigint", "gets SIGINT, as from Ctrl-C", -2, DEAD, signal="SIGINT"),
    # Interruption: by signal handlers that raise, or by cancelling threads, futures or contexts
    Situation("interrupted-read", "is interrupted as changes arrive, and gets each once", 0),
    Situation("interrupted-open", "is interrupted while it opens nodes; none stays open", 0),
    Situation("interrupted-close", "is interrupted while it ends nodes, and closes them again", 0),
    Situation("close-everywhere", "leaves and closes in threads and a callback at once", 0),
    Situation("subscribe-at-close", "closes nodes while it subscribes to their initial state", 0),
    # Failure
    Situation("failing-callback", "has a callback and a logger that fail; later calls come", 0),
    Situation("no-descriptors", "runs out of file descriptors for a while", 0),
    Situation("no-threads", "runs out of threads for a while", 0),
    Situation("no-memory", "runs out of memory for values for a while; later callbacks come", 0),
    Situation("closed-descriptors", "closes all descriptors; its node fails and closes", 0, DEAD),
    # Waits, events, fork, context
    Situation("hopeless-waits", "waits at nodes that leave, are banned or lose their id", 0),
    Situation("odd-timeouts", "waits with negative, huge and undefined timeouts", 0),
    Situation("slow-reader", "counts joins and leaves only after the members have left", 0),
    Situation("fork", "forks; the children have no socket, use the node and exit", 0),
    Situation("context", "has a callback that must not share the context of others", 0),
]


@dataclasses.dataclass(frozen=True)
class Language:
    """A program for all situations.

    `build` builds it, and `command` runs it. `differs` has a status and a departure for situations
    that end otherwise than the table says. `impossible` has a reason for each situation that cannot
    occur in the language.
    """

    build: str
    command: str
    differs: dict = dataclasses.field(default_factory=dict)
    impossible: dict = dataclasses.field(default_factory=dict)


def runs_before_dotnet_10():
    """Whether programs for .NET 8 run on 8 or 9: `dotnet` takes the oldest version that fits."""
    runtimes = subprocess.run([DOTNET, "--list-runtimes"], capture_output=True, text=True).stdout
    return re.search(r"^Microsoft\.NETCore\.App [89]\.", runtimes, re.M) is not None


# Since .NET 10, the runtime has no handler for SIGTERM.
DOTNET_SIGTERM = {"sigterm": (143, LEFT)} if runs_before_dotnet_10() else {}

WITH_HANDLERS = [
    "exit-handlers",
    "exit-in-callback-closes",
    "exit-joins-reader",
    "exit-unnoticed",
    "open-at-exit",
]
FATAL = "the runtime does not survive it"
CLOSES = "the binding closes open nodes in an exit handler of its own"
GUESTS = "tests/conformance/guests"
# A listed language must have its program: a failed build fails each of its cells.
LANGUAGES = {
    "C": Language(
        f"cc -std=c23 -D_GNU_SOURCE {INCLUDE} {GUESTS}/guest.c {LINK} -lm -o {BUILD}/guest-c",
        f"{BUILD}/guest-c",
        differs={"uncaught": (-6, DEAD), "exit-on-signal": (3, EITHER)},
        impossible={"scope-ends": "C has no destructors", "failing-callback": "nor exceptions"},
    ),
    "C++": Language(
        f"c++ -std=c++23 {INCLUDE} {GUESTS}/guest.cpp {LINK} -o {BUILD}/guest-cpp",
        f"{BUILD}/guest-cpp",
        differs={"uncaught": (-6, DEAD), "exit-on-signal": (3, EITHER)},
    ),
    "Rust": Language(
        "cargo build --locked --quiet --example guest",
        f"{EXAMPLES}/guest",
        differs={"uncaught": (101, LEFT)},
        impossible={
            "interrupted-open": "only futures can be cancelled, and opening is none",
            "closed-descriptors": "Rust forbids closing descriptors of other code",
        },
    ),
    "Go": Language(
        f"bindings/go/repo-go build -C {GUESTS}/go {RACE} -o {BUILD}/guest-go .",
        f"{BUILD}/guest-go",
        # Go runs no code at exit. The program defers Close, which os.Exit skips.
        differs={
            "uncaught": (2, LEFT),
            **dict.fromkeys(["exit", "exit-in-thread", "exit-in-callback"], (3, DEAD)),
            # Only with the race detector, Go calls the exit of C here.
            "return": (0, EITHER),
        },
        impossible={
            **dict.fromkeys(WITH_HANDLERS, "Go has no exit handlers"),
            **dict.fromkeys(["quick-exit", "immediate-exit"], "Go has only os.Exit"),
            **dict.fromkeys(["fork", "no-threads", "no-memory", "closed-descriptors"], FATAL),
            "interrupted-open": "only contexts can be cancelled, and opening has none",
            "context": "goroutines have no implicit context",
        },
    ),
    "C#": Language(
        "bindings/csharp/build.sh guest",
        f"{DOTNET} {ROOT}/build/csharp/guest.exe",
        differs={"uncaught": (-6, DEAD), **DOTNET_SIGTERM},
        impossible={
            **dict.fromkeys(["fork", "closed-descriptors"], FATAL),
            "exit-unnoticed": CLOSES,
            "quick-exit": ".NET has none",
        },
    ),
    "Python": Language(
        "true",
        f"{os.environ.get('GUEST_PYTHON', sys.executable)} {GUESTS}/guest.py",
        # Ctrl-C is an exception, and ends Python like one that nobody catches.
        differs={"uncaught": (1, LEFT), "sigint": (-2, LEFT)},
        impossible={
            **dict.fromkeys(
                ["exit-in-thread", "exit-in-callback", "exit-in-callback-closes"],
                "sys.exit ends only the thread that calls it",
            ),
            "exit-unnoticed": CLOSES,
            "quick-exit": "Python has none",
        },
    ),
    "Node.js": Language(
        "true",
        f"node {GUESTS}/guest.mjs",
        differs={"uncaught": (1, LEFT)},
        impossible={
            **dict.fromkeys(["quick-exit", "immediate-exit"], "Node.js has only process.exit"),
            **dict.fromkeys(["no-threads", "no-memory", "closed-descriptors"], FATAL),
            "exit-in-thread": "process.exit ends only the worker that calls it",
            "exit-joins-reader": "an exit handler cannot await",
            "interrupted-open": "opening is synchronous",
            "fork": "Node.js cannot fork without exec",
        },
    ),
}


def cells():
    """All (language, situation) that can occur. A name that the table lacks is an error."""
    names = {situation.name for situation in SITUATIONS}
    for language, program in LANGUAGES.items():
        unknown = (program.differs.keys() | program.impossible.keys()) - names
        assert not unknown, f"{language} names unknown situations: {unknown}"
    return [
        (language, situation)
        for language, program in LANGUAGES.items()
        for situation in SITUATIONS
        if situation.name not in program.impossible
    ]


def expected(language, situation):
    """Exit status and departure of a program."""
    program = LANGUAGES[language]
    return program.differs.get(situation.name, (situation.status, situation.departure))
