"""Runs the latest release's own tests, taken from git, against the working tree.

The last line is "N passed, N failed, N skipped". A test that fails as
released_tests/differences.toml expects counts as passed.
"""

import argparse
import sys
import tempfile
from collections import Counter
from pathlib import Path

from checkout import RELEASES, missing_history
from released_tests import differences, tree
from released_tests.runners import RUNNERS


def options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"any of {', '.join(RUNNERS)}")
    parser.add_argument("-k", default="", metavar="TEXT", help="only tests with this in their name")
    given = parser.parse_args()
    if unknown := [part for part in given.parts if part not in RUNNERS]:
        parser.error(f"unknown part {unknown[0]!r}; choose from {', '.join(RUNNERS)}")
    return given


def main() -> int:
    given, commit = options(), RELEASES[-1].name
    expected = differences.parse(differences.FILE.read_text(), RUNNERS)
    counts: Counter[str] = Counter()
    if reason := missing_history(commit):
        print(f"SKIPPED {reason}")
        counts["skipped"] += 1
    else:
        with tempfile.TemporaryDirectory() as temporary:
            root = tree.assemble(commit, Path(temporary, "tree"))
            for part in given.parts or RUNNERS:
                print(f"--- the {part} tests of {commit}", flush=True)
                results = list(RUNNERS[part](root, given.k))
                listed = [each for each in expected if each.part == part]
                for result in differences.judge(results, listed, is_complete=not given.k):
                    counts[result.outcome] += 1
                    if result.outcome != "passed" or result.output:
                        print(f"{result.outcome.upper()} {part}: {result.test}\n{result.output}")
    print(f"{counts['passed']} passed, {counts['failed']} failed, {counts['skipped']} skipped")
    return 1 if counts["failed"] else 0


if __name__ == "__main__":
    sys.exit(main())
