from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest
from adapters import ADAPTERS
from harness import Service
from lab import isolate


@pytest.fixture(scope="session", autouse=True)
def private_network() -> None:
    """The adapters run on their default ports."""
    isolate()


@pytest.fixture(params=ADAPTERS)
def service(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Service]:
    with Service(ADAPTERS[request.param], tmp_path) as started:
        yield started
