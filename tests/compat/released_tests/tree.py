"""Assembles a source tree with the tests of a release and the product of the working tree."""

import shutil
from pathlib import Path

from checkout import REPOSITORY, ROOT, TODAY, extract

# Everything else stays that of the release, including the examples and data that its tests read.
PRODUCT = (
    "bindings/c/hide-symbols.sh",
    "bindings/go",
    "bindings/node",
    "bindings/python",
    "include",
    "package.json",
    "Cargo.toml",
)
TESTS = (
    "bindings/go/**/*_test.go",
    "bindings/go/README.md",  # a test runs its program
    "bindings/node/tests/**/*",
    "bindings/python/tests/**/*",
)


def tests_in(root: Path) -> list[Path]:
    return [path for pattern in TESTS for path in root.glob(pattern) if path.is_file()]


def assemble(commit: str, root: Path) -> Path:
    extract(commit, root)
    tests = {path: path.read_bytes() for path in tests_in(root)}
    # A library in `native`, left by `npm install`, could be loaded instead of the examined one.
    built = shutil.ignore_patterns("__pycache__", "native", "*.a")
    for name in PRODUCT:
        if (ROOT / name).is_dir():
            shutil.rmtree(root / name)
            shutil.copytree(ROOT / name, root / name, ignore=built)
        else:
            shutil.copy(ROOT / name, root / name)
    for path in tests_in(root):
        path.unlink()
    for path, content in tests.items():
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)

    # Without the crate's sources, nothing can build the release's library by accident.
    shutil.rmtree(root / "src")
    (root / "target/release").mkdir(parents=True)
    links = {
        "build": REPOSITORY / "build",
        "node_modules": REPOSITORY / "node_modules",
        "target/release/cluster-gossip": TODAY.command,
        "target/release/libcluster_gossip.a": TODAY.library.with_name("libcluster_gossip.a"),
        "target/release/libcluster_gossip.so": TODAY.library,
        "target/release/libcluster_gossip.so.1": TODAY.library,
    }
    for name, target in links.items():
        (root / name).symlink_to(target)
    return root
