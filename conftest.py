"""Makes `pytest` work anywhere in the checkout, after `make setup`.

Without arguments or with a directory, pytest runs the tests of `make test`. To include slow tests,
name their file or set TEST_ALL=1.
"""

from __future__ import annotations

import os
import site
import sys
import uuid
from collections.abc import Iterator
from pathlib import Path

import pytest
from suites import inputs, table

ROOT = Path(__file__).resolve().parent
VENV = ROOT / "build/venv"
FAST = [
    pattern
    for suite in table.suites(table.Level.FAST)
    if "-m pytest" in suite.command
    for pattern in suite.reads.split()
    if pattern.endswith(".py") and "/test_" in pattern
]


def pytest_configure(config: pytest.Config) -> None:
    names_file = any(".py" in argument for argument in config.args)
    if not (os.environ.get("TEST_ALL") or names_file or config.option.markexpr):
        config.option.markexpr = "not slow"
    # The system's own pytest borrows the packages that `make setup` has installed.
    packages = VENV / "lib/python{}.{}/site-packages".format(*sys.version_info)
    if os.name == "posix" and sys.prefix == sys.base_prefix and packages.is_dir():
        site.addsitedir(str(packages))
        sys.executable = str(VENV / "bin/python")


def pytest_ignore_collect(collection_path: Path) -> bool | None:
    """Leaves out the modules of slow suites, whose imports may not be installed."""
    if os.environ.get("TEST_ALL") or not collection_path.match("test_*.py"):
        return None
    name = collection_path.relative_to(ROOT).as_posix()
    return None if inputs.select([name], FAST) else True


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """TEST_SHARD=2/3 keeps every third test, starting with the second."""
    # Removed from the environment, because some tests run pytest themselves.
    if shard := os.environ.pop("TEST_SHARD", None):
        number, count = map(int, shard.split("/"))
        items[:] = items[number - 1 :: count]


@pytest.fixture(scope="session", autouse=True)
def _state_home(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Keeps the state directories of nodes out of the user's home."""
    home = tmp_path_factory.mktemp("state")
    os.environ.pop("STATE_DIRECTORY", None)
    os.environ["XDG_STATE_HOME"] = str(home)
    return home


@pytest.fixture(autouse=True)
def _state_of_test(_state_home: Path) -> Iterator[None]:
    """Keeps the values that one test saves from the next test."""
    os.environ["XDG_STATE_HOME"] = str(_state_home / uuid.uuid4().hex)
    yield
    os.environ["XDG_STATE_HOME"] = str(_state_home)
