"""The scoring of benches/incidents finds each kind of failure."""

from __future__ import annotations

import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "benches/incidents"))

from scoring import History, score


def history(events: str) -> History:
    """Takes events with their times in seconds."""
    result = History()
    for event in events.split(", "):
        seconds, rest = event.split(" ", 1)
        result.add(f"{int(float(seconds) * 1e9)} {rest}")
    return result


def failures(receiver: History) -> dict[str, float]:
    senders = history(
        "99 ready -, 1 sending a/0, 2 sent a/0, 3 sending a/1, 4 sent a/1, "
        "5 sending b/0, 6 sent b/0, 7 sending b/1"
    )
    return {name: value for name, value in score([senders, receiver], 0, 0).items() if value}


def receiving(names: str, since: float = 0) -> History:
    return history(", ".join([f"{since} ready -", *(f"9 received {it}" for it in names.split())]))


def test_each_delivery_failure_is_counted() -> None:
    assert failures(receiving("a/0 a/1 b/0")) == {}
    assert failures(receiving("a/0 b/0")) == {"Messages lost": 1}
    assert failures(receiving("a/0 a/1 a/0 b/0")) == {"Messages repeated": 1}
    assert failures(receiving("a/1 a/0 b/0")) == {"Reordered, same sender": 1}
    assert failures(receiving("b/0 a/0 a/1")) == {"Reordered across senders": 2}


def test_receiver_is_owed_only_the_messages_of_its_lifetime() -> None:
    receiver = receiving("", since=2.5)
    receiver.stopped = 6
    assert failures(receiver) == {"Messages lost": 1}


def test_failed_requests_and_leaderless_time_are_counted() -> None:
    events = "0.125 leading 0, 3.125 leading 3000000000, 1 asking 0, 1 asking 1, 2 answered 1"
    result = score([history(events)], 0, 4)
    assert result["Failed requests"] == 1
    assert result["Seconds without a leader"] == 3.75
