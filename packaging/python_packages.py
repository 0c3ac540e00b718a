"""Builds a wheel for each platform, and the source package, from a copy of `bindings/python`."""

from __future__ import annotations

import re
import shutil
import sys
from pathlib import Path

from notices import LICENSES, SBOM
from platforms import DIST, PLATFORMS, ROOT, WORK, Platform, output, run

# What cargo needs to build the library. It checks that the programs which Cargo.toml names exist.
RUST = ["Cargo.toml", "Cargo.lock", "build.rs", "src", "bindings/c", "include", "examples"]
RUST += ["cli", "benches/*.rs", "tests/protocol", "tests/sim", "README.md"]
RUST += ["tests/conformance", "tests/deployments/netns/peer.rs"]
RUST += ["tools/generate", "tools/sim/simulate"]


def build_all() -> None:
    package = WORK / "python"
    shutil.rmtree(package, ignore_errors=True)
    for name in output("git", "ls-files", "bindings/python").splitlines():
        copy(ROOT / name, package / Path(name).relative_to("bindings/python"))
    for path in LICENSES:
        copy(path, package / path.name)
    for old in [*DIST.glob("cluster_gossip-*.whl"), *DIST.glob("cluster_gossip-*.tar.gz")]:
        old.unlink()
    for platform in PLATFORMS:
        build_wheel(platform, package)
    for name in output("git", "ls-files", *RUST).splitlines():
        copy(ROOT / name, package / "rust" / name)
    run(sys.executable, "-m", "hatchling", "build", "-t", "sdist", "-d", DIST, cwd=package)


def copy(source: Path, target: Path) -> None:
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.copy(source, target)


def build_wheel(platform: Platform, package: Path) -> None:
    run(
        *(sys.executable, "-m", "hatchling", "build", "-t", "wheel", "-d", DIST),
        cwd=package,
        CLUSTER_GOSSIP_LIBRARY=str(platform.folder / platform.shared),
        CLUSTER_GOSSIP_COMMAND=str(platform.command),
        CLUSTER_GOSSIP_WHEEL_PLATFORM=platform.wheel,
        CLUSTER_GOSSIP_SBOM=str(SBOM),
        STRIP=platform.repack_strip,
    )
    (wheel,) = DIST.glob(f"*-{platform.wheel}.whl")
    if platform.is_windows or platform.is_macos:
        return
    # auditwheel knows which libraries and symbols each Linux has that a tag promises.
    report = output(sys.executable, "-m", "auditwheel", "show", wheel)
    print(report)
    found = re.search(r'platform tag:\s+"(\w+)"', report)
    if found is None or found[1] not in platform.wheel.split("."):
        raise SystemExit(f"auditwheel does not agree with the name {wheel.name}")
