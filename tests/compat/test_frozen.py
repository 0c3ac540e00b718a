"""Stored files never change, so that nobody can adapt them to a break."""

from checkout import ORDER, RELEASES, REPOSITORY, run

FROZEN = [f":(glob)tests/compat/releases/*/{name}/*" for name in ("stored", "documents")]
GOLDEN = "backup-1.json", "elections-1.hex", "shared-file-1.hex", "state-1.txt"
FROZEN += [f"tests/golden/{name}" for name in GOLDEN]


def git(*words):
    return run("git", *words, cwd=REPOSITORY).split()


def test_each_stored_file_is_as_it_was_added():
    """In a shallow clone, its first commit counts as the one that added the file."""
    log = ["log", "--diff-filter=A", "--no-renames", "--name-only", "--format=:%H", "--", *FROZEN]
    checked = 0
    for line in git(*log):
        if line.startswith(":"):
            commit = line[1:]
            continue
        is_same = git("hash-object", line) == git("rev-parse", f"{commit}:{line}")
        assert is_same, f"{line} has changed. Restore it, and change the product"
        checked += 1
    assert checked


def test_order_names_each_release_once():
    """The other tests would ignore a release that is missing from the list."""
    assert sorted(RELEASES) == sorted(each for each in ORDER.parent.iterdir() if each.is_dir())
