"""Decides which files of the checkout can change a suite's result, and hashes them.

A suite lists patterns in `reads`:

- `tests/c/` selects everything below that directory, except Markdown pages and pytest modules.
  Those count only if a pattern without a final slash selects them, or if a Python test file that
  the suite reads imports or quotes their name, as in `from test_upgrade import Cluster` or
  `"servers.md"`. A quoted name selects every page whose path ends with it.
- Any other pattern is a glob, in which `*` also matches slashes.

A file that no `owners` pattern covers counts for every suite. So a new directory causes needless
reruns until the table lists it, but never a stale result.
"""

from __future__ import annotations

import fnmatch
import hashlib
import json
import os
import re
import subprocess
from collections.abc import Iterable
from functools import cached_property
from pathlib import Path

NAMED_FILE = re.compile(r"(?:^|/)test_\w+\.py$|\.md$")
# As in `make test-all > all.log`, which would otherwise change an input of every suite.
SAVED_OUTPUT = re.compile(r"(?!CMakeLists)[^/]*\.(log|out|err|txt)|(log|out|output)\d*")
MENTION = re.compile(rb"""(?<=from )test_\w+|(?<=import )test_\w+|[\w./-]+\.md(?=["'`])""")


def select(names: Iterable[str], patterns: Iterable[str]) -> set[str]:
    patterns = list(patterns)
    directories = tuple(pattern for pattern in patterns if pattern.endswith("/"))
    globs = re.compile("|".join(map(fnmatch.translate, patterns)) or "(?!)")
    return {
        name
        for name in names
        if globs.match(name) or (name.startswith(directories) and not NAMED_FILE.search(name))
    }


class File:
    """A file as it was when the run started."""

    def __init__(self, path: Path) -> None:
        self.path = path
        # Read before the content, so that a concurrent write shows up as a later change.
        self.status = status(path)
        content = os.fsencode(os.readlink(path)) if path.is_symlink() else path.read_bytes()
        mode = b"x" if os.access(path, os.X_OK) else b"-"
        self.digest = hashlib.sha256(mode + content).hexdigest()

    @cached_property
    def mentions(self) -> set[str]:
        content = self.path.read_bytes() if self.path.is_file() else b""
        return {word.decode().lstrip("./") for word in MENTION.findall(content)}


def status(path: Path) -> tuple[int, int, int] | None:
    """Differs after any write, even if the write was undone or the old time was restored."""
    try:
        found = path.lstat()
    except FileNotFoundError:
        return None
    return found.st_ino, found.st_size, found.st_ctime_ns


class Sources:
    """All files that git tracks or would track, including uncommitted changes."""

    def __init__(self, root: Path, owners: Iterable[str]) -> None:
        self.root = root
        self.files = {name: File(root / name) for name in self.list_files()}
        self.owners = list(owners)
        self.common = self.unowned(self.files)

    def list_files(self) -> list[str]:
        listing = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
        names = os.fsdecode(subprocess.check_output(listing, cwd=self.root)).split("\0")
        paths = {name: self.root / name for name in names if name}
        return [
            name
            for name, path in paths.items()
            if (path.is_symlink() or path.is_file()) and not SAVED_OUTPUT.fullmatch(name)
        ]

    def unowned(self, names: Iterable[str]) -> set[str]:
        ordinary = {name for name in names if not NAMED_FILE.search(name)}
        return ordinary - select(ordinary, self.owners)

    @cached_property
    def by_mention(self) -> dict[str, list[str]]:
        found: dict[str, list[str]] = {}
        for name in filter(NAMED_FILE.search, self.files):
            parts = name.removesuffix(".py").split("/")
            for start in range(len(parts)):
                found.setdefault("/".join(parts[start:]), []).append(name)
        return found

    def read_by(self, patterns: str) -> set[str]:
        found = select(self.files, patterns.split())
        unread = list(found)
        while unread:
            name = unread.pop()
            if "test" in name.lower() and name.endswith(".py"):
                for word in self.files[name].mentions & self.by_mention.keys():
                    unread += [each for each in self.by_mention[word] if each not in found]
                    found.update(self.by_mention[word])
        return found | self.common

    def digest(self, patterns: str) -> str:
        lines = [f"{self.files[name].digest} {name!r}" for name in sorted(self.read_by(patterns))]
        return hashlib.sha256("\n".join(lines).encode()).hexdigest()

    def changed(self, patterns: str) -> list[str]:
        """The files of a suite that were written, added or removed since the run started."""
        added = set(self.list_files()) - self.files.keys()
        known = [self.files[name] for name in self.read_by(patterns)]
        written = [file.path for file in known if status(file.path) != file.status]
        found = select(added, patterns.split()) | self.unowned(added)
        return sorted([*found, *(str(path.relative_to(self.root)) for path in written)])

    def touch_changed(self, record: Path) -> None:
        """Touches the files that have changed since the last run without getting a newer time.

        cargo and our build scripts compare only times. After `mv lib.rs.orig lib.rs`, they would
        keep what they have built from the other content, and the suites would test that.
        """
        last = json.loads(record.read_text("utf-8")) if record.exists() else {}
        for name, file in self.files.items():
            found = file.path.lstat()
            is_backdated = found.st_mtime_ns < found.st_ctime_ns
            if last and is_backdated and last.get(name) != list(file.status or ()):
                os.utime(file.path, follow_symlinks=False)
                self.files[name] = File(file.path)
        partial = record.with_suffix(".tmp")
        partial.write_text(json.dumps({name: file.status for name, file in self.files.items()}))
        partial.replace(record)
