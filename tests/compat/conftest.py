import pytest

from checkout import RELEASES, build, missing_history


@pytest.fixture(scope="session", params=RELEASES, ids=lambda folder: folder.name)
def release(request):
    """The folder with the frozen data of a release."""
    return request.param


@pytest.fixture(scope="session")
def old(release):
    """The release, built from the history."""
    if reason := missing_history(release.name):
        pytest.skip(reason)
    return build(release.name)
