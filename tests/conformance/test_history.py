"""Real processes under faults: each answer that they get must be true (README.md, "Histories")."""

from __future__ import annotations

import collections
import json
import os
import random
from pathlib import Path

import pytest
from history import checks, schedule
from lab import Network

REPEATED = os.environ.get("HISTORY_SEED")
LONG_ROUNDS = 5


def play(folder: Path, is_long: bool) -> None:
    seed = int(REPEATED) if REPEATED else random.randrange(1 << 32)
    name = "long_round" if is_long else "short_round"
    print(f"HISTORY_SEED={seed} build/venv/bin/pytest tests/conformance/test_history.py -k {name}")
    with Network(schedule.OBSERVER_HOSTS[-1]) as network:
        history = schedule.Round(network, seed, folder).play(is_long)
    file = folder / "history.jsonl"
    file.write_text("".join(json.dumps(record) + "\n" for record in history))
    counts = collections.Counter(record["kind"] for record in history)
    print(file, dict(counts))
    found = checks.violations(history)
    assert not found, "\n".join(found)
    # Without its records, a check cannot fail.
    assert {"held", "consensus", "view", "get", "topology", "followed", "rest"} <= set(counts)


def test_short_round_has_only_true_answers(tmp_path: Path) -> None:
    play(tmp_path, is_long=False)


@pytest.mark.slow
@pytest.mark.parametrize("number", range(1 if REPEATED else LONG_ROUNDS))
def test_long_round_has_only_true_answers(tmp_path: Path, number: int) -> None:
    play(tmp_path, is_long=True)
