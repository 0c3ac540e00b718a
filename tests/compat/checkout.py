"""The built tree that the guards examine, and the built tree of the current release."""

import os
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

HERE = Path(__file__).resolve().parent
REPOSITORY = HERE.parent.parent
# Gives a script the modules that pytest finds by itself.
SCRIPT_PATH = {"PYTHONPATH": f"{HERE}{os.pathsep}{HERE.parent}"}
ORDER = HERE / "releases/order.txt"
# Oldest first.
RELEASES = [HERE / "releases" / commit for commit in ORDER.read_text().split()]
CURRENT = RELEASES[-1]
TARGET = REPOSITORY / "build/releases/target"
# The values of `defaults` that members of the current release can run with.
LEVELS = ("1", "2")
# Ends a wait for something that never happens.
PATIENCE_SECONDS = 60


class Checkout(NamedTuple):
    root: Path
    library: Path
    command: Path
    # The `defaults` setting of this tree's members, if they get one.
    level: str = ""

    @property
    def settings(self):
        return {"defaults": self.level} if self.level else {}

    def environment(self):
        """The variables with which another process examines this tree."""
        return {
            **os.environ,
            "CLUSTER_GOSSIP_CHECKOUT": str(self.root),
            "CLUSTER_GOSSIP_LIBRARY": str(self.library),
            "CLUSTER_GOSSIP_COMMAND": str(self.command),
            "PYTHONDONTWRITEBYTECODE": "1",
        }


def chosen(name, default):
    return Path(os.environ.get(f"CLUSTER_GOSSIP_{name}") or default).absolute()


ROOT = chosen("CHECKOUT", REPOSITORY)
TODAY = Checkout(
    ROOT,
    chosen("LIBRARY", ROOT / "target/release/libcluster_gossip.so.1"),
    chosen("COMMAND", ROOT / "target/debug/cluster-gossip"),
)


def binding():
    """Imports the Python package of the examined tree, with its library."""
    source = str(ROOT / "bindings/python/src")
    if source not in sys.path:
        sys.path.insert(0, source)
    os.environ["CLUSTER_GOSSIP_LIBRARY"] = str(TODAY.library)
    import cluster_gossip

    return cluster_gossip


def run(*words, **options):
    """Runs a program that must succeed, and returns its output."""
    words = [str(word) for word in words]
    done = subprocess.run(words, capture_output=True, text=True, check=False, **options)
    if done.returncode:
        raise AssertionError(f"{words[0]} ends with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout


def cargo(folder, *words, **variables):
    """Runs cargo without optimisation. All trees share the compiled dependencies."""
    cheap = {"CARGO_PROFILE_DEV_DEBUG": "0", "CARGO_INCREMENTAL": "0"}
    env = {**os.environ, **cheap, "CARGO_TARGET_DIR": str(TARGET), **variables}
    run("cargo", *words, cwd=folder, env=env)


def in_history(commit):
    try:
        run("git", "cat-file", "-e", f"{commit}^{{commit}}", cwd=REPOSITORY)
    except AssertionError, FileNotFoundError:
        return False
    return True


def missing_history(commit=CURRENT.name):
    """The reason for skipping a test that needs a release, or None if the history has it."""
    if in_history(commit):
        return None
    return (
        f"NOT CHECKED: the git history lacks the release {commit}."
        " Use a full clone, or run `git fetch --unshallow`."
    )


def extract(commit, folder, *patterns):
    """Writes the files of a commit into a directory: all, or those that match git pathspecs."""
    folder.mkdir(parents=True, exist_ok=True)
    archive = folder.with_suffix(".tar")
    run("git", "archive", "--output", archive, commit, *patterns, cwd=REPOSITORY)
    # With the time of now, so that cargo does not take the build of another release for this.
    run("tar", "--extract", "--touch", "--file", archive, cwd=folder)
    archive.unlink()


def build(commit=CURRENT.name):
    """Builds the library and the command of a commit in build/releases, unless they are there."""
    folder = REPOSITORY / "build/releases" / commit
    built = Checkout(folder / "tree", folder / "libcluster_gossip.so.1", folder / "cluster-gossip")
    if not built.command.exists():
        extract(commit, built.root)
        packages = ["--package", "cluster-gossip-capi", "--package", "cluster-gossip-cli"]
        cargo(built.root, "build", "--locked", *packages)
        made = TARGET / "debug"
        run("cp", made / "libcluster_gossip.so", built.library)
        # The command comes last and at once, because it marks the build as complete.
        run("cp", made / "cluster-gossip", folder / "copy")
        (folder / "copy").rename(built.command)
    return built


if __name__ == "__main__":
    # A step of its own in tools/test.py, so that the build does not count against a time limit.
    if in_history(CURRENT.name):
        build()
