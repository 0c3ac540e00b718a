"""The parts of run_released_tests.py."""

from typing import Literal, NamedTuple


class Result(NamedTuple):
    test: str
    outcome: Literal["passed", "failed", "skipped"]
    # Why the test failed or was skipped.
    output: str = ""
