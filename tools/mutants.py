#!/usr/bin/env python3
"""Tests whether the simulator finds bugs: tools/mutants.py [NAME...]. `make mutants` runs all.

Each file of tests/mutants is a patch that puts one bug into a copy of the tree. The lines before
its first "---" describe the bug. The script builds each mutant and runs up to 1,024 seeds of the
adversarial scenario until one fails. A table shows which checker found the bug, and at which seed.
A line `simulate: OPTIONS` changes the scenario. A line `test: PROGRAM PATH` names a test that
must fail instead, for a bug that changes nothing that the checkers see.

A mutant fails if it does not apply, does not build or is not found. The tree without a bug must
pass the same seeds.

`tools/mutants.py --check` only checks that the patches still apply; `make test` runs it. Each patch
must remove a line, so that it applies at one place only, even after other lines have moved.
"""

import os
import pathlib
import re
import shutil
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parent.parent
MUTANTS = ROOT / "tests" / "mutants"
WORK = ROOT / "build" / "mutants"
TREE = WORK / "tree"
PROGRAM = WORK / "target/release/simulate"
SEEDS = 1024
# Limit for one batch of seeds, because a mutant may cause an endless loop.
LIMIT_SECONDS = 600
# Files and folders that the simulator needs to build.
NEEDED = [
    "Cargo.toml",
    "Cargo.lock",
    "cbindgen.toml",
    "src",
    "proto",
    "tests",
    "examples",
    "tools",
    "benches",
    "bindings/c",
    "cli",
    "build.rs",
    "include",
]
LEFT_OUT = {"target", "node_modules", "__pycache__"}


def apply(patch, tree, *options):
    """Applies a patch to a tree. Returns the problem as text, or None."""
    removed = [
        line
        for line in patch.read_text().splitlines()
        if line.startswith("-") and not line.startswith("--- ")
    ]
    if not removed:
        return "takes no line away: with fuzz it could apply anywhere"
    command = [
        "patch",
        "-p1",
        "--fuzz=2",
        "--batch",
        "--forward",
        "--no-backup-if-mismatch",
        "--reject-file=-",
        *options,
        "-i",
        patch,
    ]
    done = subprocess.run(command, cwd=tree, capture_output=True, text=True)
    if done.returncode:
        return (
            "does not apply any more: "
            + "; ".join((done.stdout + done.stderr).split("\n")).strip("; ")[:200]
        )
    return None


def check(patches):
    """Checks that the patches apply, without changing a file. Returns the exit status."""
    failed = 0
    for patch in patches:
        problem = apply(patch, ROOT, "--dry-run")
        failed += problem is not None
        print(f"{patch.stem}: {problem or 'applies'}")
    print(f"{len(patches) - failed} passed, {failed} failed, 0 skipped")
    return 1 if failed or not patches else 0


def files(root):
    """Returns the paths of the simulator's files, relative to the root."""
    found = set()
    for name in NEEDED:
        for folder, folders, names in os.walk(root / name):
            folders[:] = [f for f in folders if f not in LEFT_OUT]
            found |= {os.path.relpath(os.path.join(folder, n), root) for n in names}
        if (root / name).is_file():
            found.add(name)
    return found


def put_tree(sources):
    """Replaces the tree by these sources. Keeps equal files, because cargo compares their times."""
    for name in files(TREE) - sources.keys():
        (TREE / name).unlink()
    for name, content in sources.items():
        target = TREE / name
        if not target.is_file() or target.read_bytes() != content:
            target.parent.mkdir(parents=True, exist_ok=True)
            target.write_bytes(content)


def cargo(command, *arguments):
    """Runs cargo in the tree."""
    env = {
        k: v
        for k, v in os.environ.items()
        if k not in ("CARGO_TARGET_DIR", "CARGO_BUILD_TARGET", "RUSTFLAGS")
    }
    # All mutants share a build directory, so that cargo compiles only what differs.
    env |= {
        "CARGO_INCREMENTAL": "1",
        "CARGO_PROFILE_RELEASE_DEBUG": "0",
        "CARGO_PROFILE_RELEASE_CODEGEN_UNITS": "64",
    }
    common = ["--release", "--locked", "--target-dir", WORK / "target"]
    command = ["cargo", command, *common, *arguments]
    return subprocess.run(command, cwd=TREE, env=env, capture_output=True, text=True)


def outcome(program, name):
    """Runs a test of the tree. Returns "ok", "FAILED", or None if it did not run."""
    done = cargo("test", "--test", program, "--", "--include-ignored", "--exact", name)
    found = re.search(rf"^test {name} \.\.\. (ok|FAILED)$", done.stdout, re.M)
    return found and found.group(1)


def build():
    """Builds the simulator. Returns the problem as text, or None."""
    done = cargo("build", "--package", "gossip-simulate")
    if done.returncode == 0:
        return None
    errors = [line for line in done.stderr.splitlines() if line.startswith("error")]
    return "does not build: " + (errors or done.stderr.strip().splitlines() or ["?"])[0]


def run(program, arguments, first, count):
    """Runs some seeds. Returns the lowest one that failed and its message, or None."""
    command = [
        program,
        "--scenario",
        "adversary",
        *arguments,
        "--seed",
        str(first),
        "--seeds",
        str(count),
    ]
    try:
        done = subprocess.run(command, capture_output=True, text=True, timeout=LIMIT_SECONDS)
    except subprocess.TimeoutExpired:
        return first, f"endless: seeds from {first} on did not end within {LIMIT_SECONDS} s"
    if done.returncode == 0:
        return None
    found = [
        (int(seed), said)
        for seed, said in re.findall(r"^seed (\d+): (.*)\nrepeat with: ", done.stdout, re.M)
    ]
    return min(
        found,
        default=(
            first,
            f"crash: the program ended with {done.returncode}: {done.stderr.strip()[-300:]}",
        ),
    )


def search(arguments):
    """Runs seeds until one fails, one batch with a seed for each core at a time."""
    step = os.cpu_count() or 1
    for first in range(0, SEEDS, step):
        if found := run(PROGRAM, arguments, first, min(step, SEEDS - first)):
            return found
    return None


def words(patch, name):
    """Returns the words of the line `name:` in the description of a patch."""
    found = re.search(rf"^{name}: (.*)$", patch.read_text().split("\n---", 1)[0], re.M)
    return tuple(found.group(1).split()) if found else ()


def main(names):
    only_check = "--check" in names
    names = [name for name in names if name != "--check"]
    patches = sorted(MUTANTS.glob("*.patch"))
    if unknown := set(names) - {p.stem for p in patches}:
        print(f"no mutant is called {', '.join(sorted(unknown))}", file=sys.stderr)
        return 2
    if not shutil.which("patch"):
        print(
            "mutants: the program `patch` is missing (Debian: apt-get install patch)",
            file=sys.stderr,
        )
        return 2
    patches = [p for p in patches if not names or p.stem in names]
    if only_check:
        return check(patches)

    # Read once, so that edits during the run have no effect.
    sources = {name: (ROOT / name).read_bytes() for name in files(ROOT)}
    put_tree(sources)
    print(f"building in {WORK.relative_to(ROOT)}", flush=True)
    if problem := build():
        print(f"the tree itself {problem}")
        return 1
    plain = shutil.copy2(PROGRAM, WORK / "simulate-plain")

    rows, needed = [], {}
    for patch in patches:
        start = time.monotonic()
        put_tree(sources)
        arguments, test = words(patch, "simulate") or ("--members", "20"), words(patch, "test")
        if test and outcome(*test) != "ok":
            problem = "its test does not pass without the bug"
        else:
            problem = apply(patch, TREE) or build()
        found = None if problem or test else search(arguments)
        if test and not problem:
            is_found = outcome(*test) == "FAILED"
            row, said = ("its test", "any") if is_found else ("NOT FOUND by its test", "-"), ""
        elif found:
            seed, said = found
            row = (said.split(":", 1)[0].strip(), str(seed))
            needed[arguments] = max(needed.get(arguments, 0), seed + 1)
        else:
            row, said = (problem or f"NOT FOUND within {SEEDS} seeds", "-"), ""
        rows.append((patch.stem, *row, f"{time.monotonic() - start:.0f}"))
        print(f"{patch.stem}: {said[:240] or row[0]} (seed {row[1]}, {rows[-1][3]} s)", flush=True)

    failed = sum(row[2] == "-" for row in rows)
    width = max((len(row[0]) for row in rows), default=0) + 2
    print(f"\n{'mutant':<{width}}{'found by':<16}{'seed':>6}{'seconds':>9}")
    for name, what, seed, seconds in rows:
        print(f"{name:<{width}}{what:<16}{seed:>6}{seconds:>9}")
    print(f"\n{len(rows) - failed} of {len(rows)} mutants were found")
    for arguments, count in needed.items():
        if found := run(plain, arguments, 0, count):
            print(
                f"and yet the tree without a bug fails too, with {' '.join(arguments)} at seed "
                f"{found[0]}: {found[1]}"
            )
            return 1
        print(f"the tree without a bug passes the seeds 0 to {count - 1} of {' '.join(arguments)}")
    return 1 if failed or not rows else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
