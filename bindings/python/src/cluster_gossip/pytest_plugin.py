"""The pytest fixture ``gossip_cluster``. Enable it in your top-level ``conftest.py``:

    pytest_plugins = ["cluster_gossip.pytest_plugin"]

The plugin has no entry point on purpose. pytest would import this package into every test run of
the environment, before coverage tools and gevent's monkey patching have started.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from .testing import Cluster

__all__ = ["gossip_cluster"]


@pytest.fixture
def gossip_cluster() -> Iterator[Callable[..., Cluster]]:
    """Starts clusters that are closed after the test: ``gossip_cluster(size, **settings)``."""
    with contextlib.ExitStack() as stack:

        def start(size: int = 3, **settings: Any) -> Cluster:
            return stack.enter_context(Cluster(size, **settings))

        yield start
