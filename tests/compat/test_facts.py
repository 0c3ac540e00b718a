"""Each fact about a release still holds."""

import difflib
import functools
import sys

import pytest

import listers
from checkout import HERE, RELEASES, released_facts, run

facts_of_today = functools.cache(listers.facts)


# A release has no file for a kind without new facts. test_frozen.py notices a deleted file.
RECORDED = [
    pytest.param(folder, path.stem, id=f"{folder.name}-{path.stem}")
    for folder in RELEASES
    for path in sorted(folder.glob("facts/*.txt"))
]


def test_each_kind_is_recorded():
    assert {case.values[1] for case in RECORDED} == set(listers.KINDS)


@pytest.mark.parametrize("release, kind", RECORDED)
def test_facts_of_release_hold(release, kind):
    added = set((release / "facts" / f"{kind}.txt").read_text().splitlines())
    assert added, f"the release has no facts about {kind}"
    today = facts_of_today(kind)
    lost = sorted(added - today)
    unreleased = today - released_facts(RELEASES[-1], kind)
    lines = [f"{kind}: this breaks the release {release.name}. Facts lost: {len(lost)}"]
    for fact in lost[:30]:
        lines.append(f"was: {fact}")
        lines += [f" is: {each}" for each in difflib.get_close_matches(fact, unreleased, 1)]
    if lost:
        advice = "Change the product: docs/internals/compatibility.md"
        pytest.fail("\n".join([*lines, advice]), pytrace=False)


@pytest.mark.slow
@pytest.mark.parametrize("kind", listers.KINDS)
def test_frozen_facts_are_those_of_release(release, old, kind):
    """Nobody has removed a fact to make a break pass."""
    listed = run(sys.executable, "-m", "listers", kind, cwd=HERE, env=old.environment())
    assert set(listed.splitlines()) - {""} == released_facts(release, kind)
