import contextlib

import pytest
from checkout import CURRENT, LEVELS, TODAY, build, missing_history
from cluster import Cluster


@pytest.fixture(scope="session")
def history():
    """Skips a test that reads the current release from git, if the clone lacks its commit."""
    if reason := missing_history():
        pytest.skip(reason)


@pytest.fixture(scope="session", params=LEVELS, ids="defaults={}".format)
def old(request, history):
    """The current release, built from the history."""
    return build()._replace(level=request.param)


@pytest.fixture(params=["upgrade", "rollback"])
def versions(request, old):
    """The version that runs first, and the version that replaces it."""
    return (old, TODAY) if request.param == "upgrade" else (TODAY, old)


@pytest.fixture(params=["plain", "sealed"])
def cluster(request):
    sealed = {"seal": "require", "keys_file": CURRENT / "stored/keys.txt"}
    with contextlib.ExitStack() as stack:
        yield Cluster(stack, sealed if request.param == "sealed" else {})
