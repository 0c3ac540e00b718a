"""Measures a chat between healthy hosts while another host's link is too slow for a feed."""

from __future__ import annotations

import math
import re
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from statistics import median
from typing import NamedTuple

from lab import Process
from recipe_incidents import count_gaps, padded
from recipes import Site, eventually
from users import User

LINK_MBIT = 1
# The feed has 2.4 Mbit/s.
FEED_BYTES = 30_000
FEED_INTERVAL = 0.1
# No divisor or multiple of the feed's interval, so that the chat meets every phase of the feed.
CHAT_INTERVAL = 0.073
# Seconds for the sender to notice the slow link, which the latencies leave out.
ONSET_SECONDS = 2
# Seconds for the JIT compilers, whose slow start would flatter the ratio.
WARM_UP_SECONDS = 10


class Latency(NamedTuple):
    """Medians in milliseconds, before the link slows down and while it is slow."""

    before: float
    during: float


class SlowLink(NamedTuple):
    # From the time at which a message was due until the other client has it.
    delivery: Latency
    # The duration of the sender's call.
    call: Latency
    # The resident memory of the feed's worker and the Redis server together, in MiB.
    memory_before: float
    memory_peak: float
    lost: int
    workers_with_gap: int


class Call(NamedTuple):
    word: str
    due: float
    duration: float


def _on_timer(name: str, interval: float, end: float, send: Callable[[str], None]) -> list[Call]:
    """Catches up after a stall, so that a stall counts for every call that it has delayed."""
    calls: list[Call] = []
    due = time.monotonic()
    while due < end:
        time.sleep(max(0, due - time.monotonic()))
        word = f"{name}-{len(calls)}"
        start = time.monotonic()
        send(word)
        calls.append(Call(word, due, time.monotonic() - start))
        due += interval
    return calls


def _memory(processes: list[Process], field: str) -> float:
    statuses = (Path(f"/proc/{process.pid}/status").read_text() for process in processes)
    return sum(int(re.findall(rf"{field}:\s*(\d+)", status)[0]) for status in statuses) / 1024


def _latency(chat: list[Call], onset: float, seconds: Callable[[Call], float]) -> Latency:
    start = chat[0].due + WARM_UP_SECONDS
    before = (seconds(it) for it in chat if start <= it.due < onset)
    during = (seconds(it) for it in chat if it.due >= onset + ONSET_SECONDS)
    return Latency(1000 * median(before), 1000 * median(during))


def measure(site: Site, seconds_before: float, seconds: float, feed_host: int) -> SlowLink:
    """The first host sends the chat, and the last host is slow. All clients get feed and chat."""
    servers = site.serve_all()
    first, source = servers[0], servers[feed_host - 1]
    feeder = site.connect(source.host, source.worker)
    # With two hosts, both clients of the chat are on the first.
    receiver = site.connect(servers[-2].host, servers[-2].worker)
    processes: list[Process] = [source.worker, *([site.redis] if site.redis else [])]
    end = time.monotonic() + seconds_before + seconds

    def post(word: str) -> None:
        feeder.call("post", "all", padded(word, FEED_BYTES))

    def say(word: str) -> None:
        first.user.call("say", "all", word)

    with ThreadPoolExecutor(2) as pool:
        feed = pool.submit(_on_timer, "feed", FEED_INTERVAL, end, post)
        chat = pool.submit(_on_timer, "chat", CHAT_INTERVAL, end, say)
        time.sleep(seconds_before)
        memory_before, onset = _memory(processes, "VmRSS"), time.monotonic()
        with site.slow_link(servers[-1].host, LINK_MBIT):
            time.sleep(max(0, end - time.monotonic()))
    words = [call.word for call in feed.result() + chat.result()]
    users: list[User] = [receiver, *(server.user for server in servers)]

    def count_lost() -> int:
        return sum(not user.heard(word) for user in users for word in words)

    def delay(call: Call) -> float:
        return min(receiver.arrivals(call.word), default=math.inf) - call.due

    eventually(lambda: not count_lost())
    return SlowLink(
        _latency(chat.result(), onset, delay),
        _latency(chat.result(), onset, lambda it: it.duration),
        memory_before,
        _memory(processes, "VmHWM"),
        count_lost(),
        count_gaps(servers),
    )
