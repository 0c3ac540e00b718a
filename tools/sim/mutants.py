#!/usr/bin/env python3
"""Measures how soon the seed search finds injected bugs. `make mutants` runs all of them.

Each file in tests/mutants is a patch that injects one bug. The search runs on a patched copy of the
tree, with its ordinary table and the unpatched tree's seeds, until a seed fails. The unpatched tree
must pass that seed.

A patch can name a fallback before its first "---": `test: protocol PATH` is a test that must fail
if the search misses the mutant. The search gets 20 CPU minutes for a mutant without a fallback,
and 1 for a mutant with a fallback.

Each result is stored in build/mutants until the sources change. With CI=true, nothing is reused.
"""

from __future__ import annotations

import argparse
import fcntl
import hashlib
import os
import re
import resource
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

from mutant_tree import ROOT, TREE, WORK, MutantError, Tree, apply

MUTANTS = ROOT / "tests" / "mutants"
# The search's budgets in CPU minutes.
MINUTES = 20.0
MINUTES_WITH_FALLBACK = 1.0
# The CPU time that a program may need beyond its budget, because a mutant can loop forever.
OVERRUN_SECONDS = 600
FAILURE = re.compile(
    r"^(?:(\S+): )?seed \d+: ([^:\n]*)(?s:.*?)^repeat with: \S+ (.*)$", re.MULTILINE
)


def header(patch: Path, name: str) -> list[str]:
    """Returns the words of the line `name:` in the description of a patch."""
    found = re.search(rf"^{name}: (.*)$", patch.read_text().split("\n---", 1)[0], re.MULTILINE)
    return found.group(1).split() if found else []


def run(program: Path, *arguments: str, minutes: float = 0) -> subprocess.CompletedProcess[str]:
    """Runs a program, and kills it if it exceeds its CPU budget by far."""
    limit = int(60 * minutes) + OVERRUN_SECONDS * (os.cpu_count() or 1)
    done = subprocess.run(
        [program, *arguments],
        cwd=TREE,
        capture_output=True,
        text=True,
        check=False,
        preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_CPU, (limit, limit)),
    )
    if done.returncode < 0:
        raise MutantError(f"{program.name} was ended by signal {-done.returncode}")
    return done


def confirmed_failure(tree: Tree, output: str) -> re.Match[str] | None:
    """Returns the first failed seed in the simulator's output, which must be the mutant's fault."""
    failure = FAILURE.search(output)
    if failure and run(tree.unpatched("simulate"), *shlex.split(failure[3])).returncode:
        raise MutantError(f"the unpatched tree fails too: tools/simulate.sh {failure[3]}")
    return failure


def search(tree: Tree, patch: Path, minutes: float, jobs: int) -> str | None:
    """Runs the ordinary search on a mutant. Describes what found it, if anything did."""
    options = ["--fail-fast", "--minutes", str(minutes), "--jobs", str(jobs)]
    program = tree.build("simulate", patch)
    # The search derives its seeds from the tree. With seeds of its own, each mutant could stop at
    # an unrelated bug that `make sim-search` has not reached.
    tree.restore()
    output = run(program, "search", *options, minutes=minutes).stdout
    seconds = re.search(r"^searched for (\S+) CPU s$", output, re.MULTILINE)
    if not seconds:
        raise MutantError(f"the search did not finish: {output[-300:]}")
    failure = confirmed_failure(tree, output)
    return failure and f"search, {seconds[1]} CPU s ({failure[2]}, in {failure[1]})"


def named_test(tree: Tree, patch: Path) -> str:
    """Runs the mutant's test, which must fail with the mutant and pass without it."""
    program, name = header(patch, "test")
    options = ["--include-ignored", "--exact", name]
    if f"test {name} ... FAILED" not in run(tree.build(program, patch), *options).stdout:
        raise MutantError("not found by its test")
    if f"test {name} ... ok" not in run(tree.unpatched(program), *options).stdout:
        raise MutantError("its test does not pass without the mutant")
    return "its test"


def find(tree: Tree, patch: Path, minutes: float, jobs: int) -> str:
    """Describes what finds a mutant: the search, or else its fallback."""
    if minutes and (found := search(tree, patch, minutes, jobs)):
        return found
    missed = f"the search missed it in {minutes:g} CPU min" if minutes else "no search was run"
    if header(patch, "test"):
        return f"{named_test(tree, patch)}; {missed}"
    raise MutantError(f"not found: {missed}")


def find_once(tree: Tree, patch: Path, minutes: float | None, jobs: int) -> str:
    """Like `find`, but reuses a stored result."""
    if minutes is None:
        minutes = MINUTES_WITH_FALLBACK if header(patch, "test") else MINUTES
    key = hashlib.sha256(patch.read_bytes() + str(minutes).encode()).hexdigest()[:16]
    result = tree.store / f"{patch.stem}-{key}.txt"
    if result.is_file() and (stored := result.read_text()):
        return f"{stored} (reused)"
    found = find(tree, patch, minutes, jobs)
    result.write_text(found)
    return found


def parse_arguments() -> argparse.Namespace:
    """Reads the command line."""
    formatter = argparse.RawDescriptionHelpFormatter
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=formatter)
    parser.add_argument("names", nargs="*", metavar="NAME", help="default: all mutants")
    parser.add_argument("--check", action="store_true", help="only check that the patches apply")
    parser.add_argument(
        "--minutes", type=float, help="the search's budget for each mutant; 0 runs only fallbacks"
    )
    parser.add_argument("--jobs", type=int, default=os.cpu_count() or 1, help="number of threads")
    arguments = parser.parse_args()
    if unknown := [name for name in arguments.names if not (MUTANTS / f"{name}.patch").is_file()]:
        parser.error(f"no mutant is called {', '.join(unknown)}")
    if not shutil.which("patch"):
        parser.error("the program `patch` is missing (Debian: apt-get install patch)")
    return arguments


def main() -> int:
    """Prints a line for each mutant, and returns the exit status."""
    arguments = parse_arguments()
    patches = [MUTANTS / f"{name}.patch" for name in arguments.names or ()]
    patches = patches or list(MUTANTS.glob("*.patch"))
    # Consecutive mutants of one file need the least recompilation.
    patches.sort(
        key=lambda patch: (re.findall(r"^\+\+\+ (\S+)", patch.read_text(), re.MULTILINE), patch)
    )
    failed = 0
    WORK.mkdir(parents=True, exist_ok=True)
    with (WORK / "lock").open("w") as lock:
        tree = None if arguments.check else Tree()
        if tree:
            fcntl.flock(lock, fcntl.LOCK_EX)  # Concurrent runs would patch the same tree.
            tree.open_store(reuse=os.environ.get("CI") != "true")
        for patch in patches:
            try:
                apply(patch, ROOT, "--dry-run")
                found = tree and find_once(tree, patch, arguments.minutes, arguments.jobs)
                print(f"{patch.stem}: {found or 'applies'}", flush=True)
            except MutantError as error:
                failed += 1
                print(f"{patch.stem}: FAILED: {error}", flush=True)
    print(f"{len(patches) - failed} passed, {failed} failed, 0 skipped")
    return 1 if failed or not patches else 0


if __name__ == "__main__":
    sys.exit(main())
