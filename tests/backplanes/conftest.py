from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path

import pytest
from adapters import ADAPTERS
from harness import Service


@pytest.fixture(scope="session", autouse=True)
def private_network() -> None:
    if os.environ.get("BACKPLANES_NAMESPACE") != os.readlink("/proc/self/ns/net"):
        pytest.exit("these tests use the default ports: run them with tests/backplanes/run.sh")


@pytest.fixture(params=ADAPTERS)
def service(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Service]:
    with Service(ADAPTERS[request.param], tmp_path) as started:
        yield started
