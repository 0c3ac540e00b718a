#!/usr/bin/env python3
"""Tests whether the simulator finds bugs: tools/sim/mutants.py [NAME...]. `make mutants` runs all.

Each file of tests/mutants is a patch that puts one bug into a copy of the tree. The lines before
its first "---" describe the bug. The script builds each mutant and runs up to 1,024 seeds of the
adversarial scenario until one fails. A table shows which checker found the bug, and at which seed.
A line `simulate: OPTIONS` changes the scenario. A line `test: PROGRAM PATH` names a test that
must fail instead, for a bug that changes nothing that the checkers see.

A mutant fails if it does not apply, does not build or is not found. The tree without a bug must
pass the test or the seed that has found it.

Compiling costs more than running. So all mutants share one incremental build of the `sim`
profile, and those of one file follow each other. That profile also runs the engine's assertions.
The seed that found a bug in the last run is tried first.

`tools/sim/mutants.py --check` only checks that the patches still apply; `make test` runs it. Each patch
must remove a line, so that it applies at one place only, even after other lines have moved.
"""

import json
import os
import pathlib
import re
import shutil
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
MUTANTS = ROOT / "tests" / "mutants"
WORK = ROOT / "build" / "mutants"
TREE = WORK / "tree"
# The seed that has found each mutant, by its name.
KILLERS = WORK / "killers.json"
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
        path = TREE / name
        if not path.is_file() or path.read_bytes() != content:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)


def build(*targets):
    """Builds targets of the tree. Returns the problem as text or None, and the programs by name."""
    env = {
        k: v
        for k, v in os.environ.items()
        if k not in ("CARGO_TARGET_DIR", "CARGO_BUILD_TARGET", "RUSTFLAGS")
    }
    command = ["cargo", "build", "--profile", "sim", "--locked", "--target-dir", WORK / "target"]
    # With both packages, the library always has the same features, so one build serves both.
    command += ["-p", "gossip-simulate", "-p", "gossip-protocol-tests", *targets]
    command += ["--message-format=json-render-diagnostics"]
    done = subprocess.run(command, cwd=TREE, env=env, capture_output=True, text=True)
    if done.returncode:
        errors = [line for line in done.stderr.splitlines() if line.startswith("error")]
        return "does not build: " + (errors or done.stderr.strip().splitlines() or ["?"])[0], {}
    messages = map(json.loads, done.stdout.splitlines())
    return None, {m["target"]["name"]: m["executable"] for m in messages if m.get("executable")}


def target(patch):
    """Returns cargo's arguments for the program that must find a mutant."""
    test = words(patch, "test")
    return ("--test", test[0]) if test else ("--bin", "simulate")


def outcome(program, name):
    """Runs a test. Returns "ok", "FAILED", or None if it did not run."""
    command = [program, "--include-ignored", "--exact", name]
    done = subprocess.run(command, cwd=TREE, capture_output=True, text=True)
    found = re.search(rf"^test {name} \.\.\. (ok|FAILED)$", done.stdout, re.M)
    return found and found.group(1)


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


def search(program, arguments, likely):
    """Runs seeds until one fails: the likely one, then batches with a seed for each core."""
    step = os.cpu_count() or 1
    batches = [(first, min(step, SEEDS - first)) for first in range(0, SEEDS, step)]
    for first, count in [(likely, 1), *batches]:
        if found := run(program, arguments, first, count):
            return found
    return None


def hunt(patch, plain, killers):
    """Applies a mutant and looks for it. Returns its seed or None, and what was reported.

    `plain` has the programs without a bug. They must pass whatever finds the mutant.
    """
    problem = apply(patch, TREE)
    problem, programs = (problem, {}) if problem else build(*target(patch))
    if problem:
        return None, problem
    if test := words(patch, "test"):
        program, name = test
        if outcome(plain[program], name) != "ok":
            return None, "its test does not pass without the bug"
        is_found = outcome(programs[program], name) == "FAILED"
        return ("any", "its test") if is_found else (None, "NOT FOUND by its test")
    arguments = words(patch, "simulate") or ("--members", "20")
    found = search(programs["simulate"], arguments, killers.get(patch.stem, 0))
    if not found:
        return None, f"NOT FOUND within {SEEDS} seeds"
    if also := run(plain["simulate"], arguments, found[0], 1):
        return None, f"the tree without the bug fails too, at seed {also[0]}: {also[1]}"
    killers[patch.stem] = found[0]
    KILLERS.write_text(json.dumps(killers))
    return found


def patched_files(patch):
    """Returns the paths that a patch changes."""
    return re.findall(r"^\+\+\+ b/(\S+)", patch.read_text(), re.M)


def cpu_seconds():
    """Returns the processor time of all programs that have ended so far."""
    return os.times().children_user + os.times().children_system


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
    problem, programs = build(*(word for patch in patches for word in target(patch)))
    if problem:
        print(f"the tree itself {problem}")
        return 1
    print(f"built in {cpu_seconds():.0f} CPU s", flush=True)
    plain = {name: shutil.copy2(path, WORK / f"{name}-plain") for name, path in programs.items()}
    killers = json.loads(KILLERS.read_text()) if KILLERS.is_file() else {}

    rows = []
    for patch in sorted(patches, key=patched_files):
        start = cpu_seconds()
        put_tree(sources)
        seed, said = hunt(patch, plain, killers)
        seed = "-" if seed is None else str(seed)
        rows.append((patch.stem, said.split(":", 1)[0], seed, f"{cpu_seconds() - start:.0f}"))
        print(f"{patch.stem}: {said[:240]} (seed {seed}, {rows[-1][3]} CPU s)", flush=True)

    failed = sum(row[2] == "-" for row in rows)
    width = max((len(row[0]) for row in rows), default=0) + 2
    print(f"\n{'mutant':<{width}}{'found by':<16}{'seed':>6}{'CPU s':>9}")
    for name, what, seed, seconds in rows:
        print(f"{name:<{width}}{what:<16}{seed:>6}{seconds:>9}")
    print(f"\n{len(rows) - failed} of {len(rows)} mutants were found in {cpu_seconds():.0f} CPU s")
    return 1 if failed or not rows else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
