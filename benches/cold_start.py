#!/usr/bin/env python3
"""Compares the cold start of a cluster between builds of the library, with one process per member.

All members start at once, and the first few are the seeds. A round ends when every member is
synced and sees all others. The ports are fixed, so the script runs in a private network namespace.
"""

from __future__ import annotations

import argparse
import ctypes
import os
import signal
import statistics
import sys
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "tests"))
from lab import isolate

FIRST_PORT = 4711
TIMEOUT_MS = 30_000
GOSSIP_WAIT_MEMBERS = 1


def join(library: ctypes.CDLL, index: int, members: int, seeds: str) -> bool:
    """Opens a node, and waits until it is ready."""
    node, watch, no_error = ctypes.c_uint64(), ctypes.c_uint64(), (None, ctypes.c_size_t(0))
    settings = f"cluster=cold\nbind=127.0.0.1:{FIRST_PORT + index}\nseeds={seeds}\nlog_level=error"
    goal = (GOSSIP_WAIT_MEMBERS, ctypes.c_uint64(members), None)
    return not (
        library.gossip_open_text(settings.encode(), ctypes.byref(node), *no_error)
        or library.gossip_wait_synced(node, TIMEOUT_MS)
        or library.gossip_watch_node(node, *goal, ctypes.byref(watch), *no_error)
        or library.gossip_watch_wait(watch, 0, TIMEOUT_MS, None, *no_error)
    )


def measure(library: ctypes.CDLL, members: int, seeds: str) -> float:
    """Returns the duration of one round in seconds."""
    (start_read, start_write), (ready_read, ready_write) = os.pipe(), os.pipe()
    children: list[int] = []
    try:
        for index in range(members):
            if child := os.fork():
                children.append(child)
                continue
            try:
                os.read(start_read, 1)
                os.write(ready_write, b"+" if join(library, index, members, seeds) else b"-")
                signal.pause()
            finally:
                os.write(ready_write, b"-")
                os._exit(1)
        started = time.monotonic()
        os.write(start_write, bytes(members))
        if any(os.read(ready_read, 1) != b"+" for _ in children):
            sys.exit("a member failed to join")
        return time.monotonic() - started
    finally:
        for child in children:
            os.kill(child, signal.SIGKILL)
        for child in children:
            os.waitpid(child, 0)
        for descriptor in start_read, start_write, ready_read, ready_write:
            os.close(descriptor)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("libraries", nargs="+", help="paths; ratios are relative to the first")
    parser.add_argument("--members", type=int, default=100)
    parser.add_argument("--seeds", type=int, default=3)
    parser.add_argument("--rounds", type=int, default=11)
    options = parser.parse_args()
    isolate()
    libraries = [ctypes.CDLL(os.path.abspath(path)) for path in options.libraries]
    seeds = ",".join(f"127.0.0.1:{FIRST_PORT + index}" for index in range(options.seeds))
    rounds = [
        [measure(each, options.members, seeds) for each in libraries] for _ in range(options.rounds)
    ]
    baseline = statistics.median(times[0] for times in rounds)
    for path, times in zip(options.libraries, zip(*rounds)):
        median = statistics.median(times)
        spread = f"{min(times):.2f} to {max(times):.2f}"
        print(f"{median:.3f} s ({spread}), ratio {median / baseline:.2f}: {path}")


if __name__ == "__main__":
    main()
