"""Each intended break has its upgrade step in the newest section of the changelog."""

from breaks import NAMES, PROGRAMS
from checkout import ROOT


def test_each_listed_break_is_in_the_changelog():
    newest = (ROOT / "CHANGELOG.md").read_text().split("\n## ")[1]
    text = " ".join(newest.split())
    assert [each for each in [*PROGRAMS, *NAMES] if f"- **{each.changelog}" not in text] == []
