"""The copy of the source tree in which tools/sim/mutants.py patches and builds the simulator.

Compiling costs more than most searches, so all mutants share one incremental build.
"""

from __future__ import annotations

import hashlib
import json
import os
import shutil
import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
WORK = ROOT / "build" / "mutants"
TREE = WORK / "tree"
# An incremental Cargo profile with the engine's assertions.
PROFILE = "sim"
# The files and directories that decide a mutant's result.
INPUTS = ("Cargo.toml", "Cargo.lock", "src", "tests/sim", "tests/protocol", "tools/sim")
# What Cargo needs besides these to load the workspace.
OTHERS = ("proto", "tests", "examples", "tools", "benches", "bindings/c", "cli", "build.rs")
IGNORED = {"target", "node_modules", "__pycache__"}
# Cargo's arguments for each program that can find a mutant.
TARGETS = {"simulate": ("--bin", "simulate"), "protocol": ("--test", "protocol")}


class MutantError(Exception):
    """A mutant does not apply or build, or is not found."""


def list_files(root: Path, names: tuple[str, ...]) -> set[str]:
    """Returns the paths of the files with these names or below them, relative to the root."""
    found = {name for name in names if (root / name).is_file()}
    for name in names:
        for directory, directories, files in os.walk(root / name):
            directories[:] = [child for child in directories if child not in IGNORED]
            found |= {os.path.relpath(Path(directory, file), root) for file in files}
    return found


def apply(patch: Path, tree: Path, *options: str) -> None:
    """Applies a patch to a tree."""
    lines = patch.read_text().splitlines()
    if not any(line.startswith("-") and not line.startswith("--- ") for line in lines):
        raise MutantError("removes no line, so it could apply anywhere")
    command = ["patch", "-p1", "--fuzz=2", "--batch", "--forward", "--no-backup-if-mismatch"]
    command += ["--reject-file=-", *options, "-i", str(patch)]
    done = subprocess.run(command, cwd=tree, capture_output=True, text=True, check=False)
    if done.returncode:
        output = "; ".join((done.stdout + done.stderr).splitlines())
        raise MutantError(f"no longer applies: {output[:200]}")


class Tree:
    """A snapshot of the sources, so that edits during a run have no effect."""

    def __init__(self) -> None:
        names = list_files(ROOT, INPUTS + OTHERS)
        self.sources = {name: (ROOT / name).read_bytes() for name in names}
        digest = hashlib.sha256(subprocess.check_output(["rustc", "-vV"], cwd=ROOT))
        for name in sorted(names & list_files(ROOT, INPUTS)):
            digest.update(name.encode() + hashlib.sha256(self.sources[name]).digest())
        # Holds the results and the unpatched programs of these sources.
        self.store = WORK / "results" / digest.hexdigest()[:16]

    def open_store(self, *, reuse: bool) -> None:
        """Creates the store, and deletes the stores of other sources."""
        for store in self.store.parent.glob("*"):
            if store != self.store or not reuse:
                shutil.rmtree(store)
        self.store.mkdir(parents=True, exist_ok=True)

    def build(self, program: str, patch: Path | None) -> Path:
        """Builds a program with a patch. The result is valid until the next build."""
        self.restore()
        if patch:
            apply(patch, TREE)
        unset = ("CARGO_TARGET_DIR", "CARGO_BUILD_TARGET", "RUSTFLAGS")
        env = {name: value for name, value in os.environ.items() if name not in unset}
        command = ["cargo", "build", "--profile", PROFILE, "--locked"]
        command += ["--target-dir", str(WORK / "target")]
        # With both packages, the library always has the same features, so one build serves both.
        command += ["-p", "gossip-simulate", "-p", "gossip-protocol-tests", *TARGETS[program]]
        command += ["--message-format=json-render-diagnostics"]
        done = subprocess.run(
            command, cwd=TREE, env=env, capture_output=True, text=True, check=False
        )
        if done.returncode:
            errors = [line for line in done.stderr.splitlines() if line.startswith("error")]
            raise MutantError(f"does not build: {errors[0] if errors else done.stderr[-200:]}")
        messages = [json.loads(line) for line in done.stdout.splitlines()]
        built = {it["target"]["name"]: it["executable"] for it in messages if it.get("executable")}
        return Path(built[program])

    def unpatched(self, program: str) -> Path:
        """Returns a program without any mutant, which is built once for these sources."""
        path = self.store / program
        if not path.is_file():
            Path(shutil.copy2(self.build(program, None), path.with_suffix(".tmp"))).replace(path)
        return path

    def restore(self) -> None:
        """Removes the patch. Writes only changed files, because Cargo compares their times."""
        for name in list_files(TREE, INPUTS + OTHERS) - self.sources.keys():
            (TREE / name).unlink()
        for name, content in self.sources.items():
            path = TREE / name
            if not path.is_file() or path.read_bytes() != content:
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_bytes(content)
