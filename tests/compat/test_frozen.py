"""The data of the releases only grows, so that nobody can adapt it to a break."""

from checkout import ORDER, RELEASES, REPOSITORY, run

FROZEN = ["tests/compat/releases", "tests/golden/former"]


def lines(content):
    return set(content.splitlines())


def test_each_file_has_all_lines_with_which_it_was_added():
    """In a shallow clone, its first commit counts as the one that added the file."""
    log = ["log", "--diff-filter=A", "--no-renames", "--name-only", "--format=:%H", "--", *FROZEN]
    checked = 0
    for line in run("git", *log, cwd=REPOSITORY).split():
        if line.startswith(":"):
            commit = line[1:]
            continue
        added = run("git", "show", f"{commit}:{line}", cwd=REPOSITORY, encoding="latin-1")
        lost = lines(added) - lines((REPOSITORY / line).read_text(encoding="latin-1"))
        assert not lost, f"{line} has lost {len(lost)} lines. Restore it, and change the product"
        checked += 1
    assert checked


def test_order_names_each_release_once():
    """The other tests would ignore a release that is missing from the list."""
    assert sorted(RELEASES) == sorted(each for each in ORDER.parent.iterdir() if each.is_dir())
