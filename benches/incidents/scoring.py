"""Scores an incident from the events that its processes have printed.

Each line is `NANOSECONDS EVENT ID`, and a message's ID is `SENDER/NUMBER`. The ID of the event
`leading` is the start of the term, in nanoseconds.
"""

from __future__ import annotations

import math
from collections import defaultdict
from dataclasses import dataclass, field

# A process that is stopped or lost is not expected to get the messages of its last second.
IN_FLIGHT_SECONDS = 1.0


@dataclass
class History:
    """The events of one process."""

    # By event, the time of each ID's latest occurrence.
    times: dict[str, dict[str, float]] = field(default_factory=lambda: defaultdict(dict))
    received: list[str] = field(default_factory=list)
    # The start and the latest report of each term as the leader.
    terms: dict[float, float] = field(default_factory=dict)
    stopped: float = math.inf

    def add(self, line: str) -> None:
        nanoseconds, event, name = line.split()
        seconds = int(nanoseconds) / 1e9
        self.times[event][name] = seconds
        if event == "received":
            self.received.append(name)
        elif event == "leading":
            self.terms[int(name) / 1e9] = seconds


def merged(histories: list[History], event: str) -> dict[str, float]:
    return {name: time for history in histories for name, time in history.times[event].items()}


def lost(histories: list[History]) -> int:
    """Counts the accepted messages that a process has missed although it was subscribed."""
    began = merged(histories, "sending")
    return sum(
        began[name] > history.times["ready"]["-"]
        and returned < history.stopped - IN_FLIGHT_SECONDS
        and name not in history.times["received"]
        for name, returned in merged(histories, "sent").items()
        for history in histories
    )


def reordered(histories: list[History], is_same_sender: bool) -> int:
    """Counts the messages that arrived after a message whose send began after theirs returned."""
    began = merged(histories, "sending")
    returned = merged(histories, "sent")
    count = 0
    for history in histories:
        latest: dict[str, float] = defaultdict(float)
        for name in dict.fromkeys(history.received):
            sender = name.partition("/")[0]
            rivals = [time for other, time in latest.items() if (other == sender) == is_same_sender]
            count += max(rivals, default=0) > returned.get(name, math.inf)
            latest[sender] = max(latest[sender], began[name])
    return count


def leaderless(histories: list[History], start: float, end: float) -> float:
    total = 0.0
    covered_until = start
    for first, last in sorted(term for each in histories for term in each.terms.items()):
        total += max(0, min(first, end) - covered_until)
        covered_until = max(covered_until, last)
    return total + max(0, end - covered_until)


def score(histories: list[History], start: float, end: float) -> dict[str, float]:
    """Returns the measures. A system without requests lacks that measure."""
    result: dict[str, float] = {
        "Messages lost": lost(histories),
        "Messages repeated": sum(
            len(each.received) - len(set(each.received)) for each in histories
        ),
        "Reordered, same sender": reordered(histories, is_same_sender=True),
        "Reordered across senders": reordered(histories, is_same_sender=False),
    }
    if asked := merged(histories, "asking"):
        result["Failed requests"] = len(asked.keys() - merged(histories, "answered").keys())
    result["Seconds without a leader"] = leaderless(histories, start, end)
    return result
