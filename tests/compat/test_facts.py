"""Each fact about a release still holds."""

import difflib
import functools
import sys

import pytest

import listers
from checkout import HERE, RELEASES, run

facts_of_today = functools.cache(listers.facts)


def frozen(release, kind):
    path = release / "facts" / f"{kind}.txt"
    return set(path.read_text().splitlines()) if path.exists() else set()


# A binding has no facts in the releases that predate it. test_frozen.py notices a deleted file.
RECORDED = [
    pytest.param(folder, path.stem, id=f"{folder.name}-{path.stem}")
    for folder in [*RELEASES, HERE / "unreleased"]
    for path in sorted(folder.glob("facts/*.txt"))
]


def test_each_kind_is_recorded():
    assert {case.values[1] for case in RECORDED} == set(listers.KINDS)


@pytest.mark.parametrize("release, kind", RECORDED)
def test_facts_of_release_hold(release, kind):
    released, today = frozen(release, kind), facts_of_today(kind)
    assert released, f"the release has no facts about {kind}"
    lost = sorted(released - today)
    lines = [f"{kind}: this breaks the release {release.name}. Facts lost: {len(lost)}"]
    for fact in lost[:30]:
        lines.append(f"was: {fact}")
        lines += [f" is: {each}" for each in difflib.get_close_matches(fact, today - released, 1)]
    if lost:
        advice = "Change the product: docs/internals/compatibility.md"
        pytest.fail("\n".join([*lines, advice]), pytrace=False)


@pytest.mark.slow
@pytest.mark.parametrize("kind", listers.KINDS)
def test_frozen_facts_are_those_of_release(release, old, kind):
    """Nobody has removed a fact to make a break pass."""
    listed = run(sys.executable, "-m", "listers", kind, cwd=HERE, env=old.environment())
    assert set(listed.splitlines()) - {""} == frozen(release, kind)
