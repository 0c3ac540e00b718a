import pytest

from checkout import RELEASES, build, in_history


@pytest.fixture(scope="session", params=RELEASES, ids=lambda folder: folder.name)
def release(request):
    """The folder with the frozen data of a release."""
    return request.param


@pytest.fixture(scope="session")
def old(release):
    """The release, built from the history."""
    if not in_history(release.name):
        pytest.skip(
            f"NOT CHECKED: the git history lacks the release {release.name}, so it cannot be built."
            " Use a whole clone, or run `git fetch --unshallow`."
        )
    return build(release.name)
