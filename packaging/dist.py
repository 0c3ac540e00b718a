"""Makes everything that a release has, in dist/: dist.py [--needs] [PART...]

Without arguments it makes all parts. The variable PLATFORMS chooses platforms; see
docs/internals/releasing.md.
With --needs it only prints what tools/setup.sh has to install.
"""

from __future__ import annotations

import hashlib
import os
import sys

import archives
import crates
import go_module
import libraries
import notices
import npm
import nuget
import pgo
import python_packages
from platforms import DIST, PLATFORMS, Platform, choose_platforms, this_platform

PARTS = {
    # They are built for each part that contains them. This one packs nothing.
    "libraries": lambda: None,
    "python": python_packages.build_all,
    "go": go_module.build_all,
    "c": archives.build_all,
    "dotnet": nuget.build_all,
    "node": npm.build_all,
    "rust": crates.build_all,
}


def write_checksums() -> None:
    sums = DIST / "SHA256SUMS"
    files = sorted(path for path in DIST.rglob("*") if path.is_file() and path != sums)
    lines = [
        f"{hashlib.sha256(path.read_bytes()).hexdigest()}  {path.relative_to(DIST)}\n"
        for path in files
    ]
    sums.write_text("".join(lines))
    for path in files:
        print(f"{path.stat().st_size / 1e6:7.2f} MB  {path.relative_to(DIST)}")


def to_compile(parts: list[str]) -> list[Platform]:
    """Returns the platforms whose libraries these parts need."""
    if set(parts) == {"rust"}:
        return []
    # Debian's packages have a manual page, which the command prints.
    runs_command = "c" in parts and any(platform.debian for platform in PLATFORMS)
    return list(dict.fromkeys(PLATFORMS + ([this_platform()] if runs_command else [])))


def main(arguments: list[str]) -> int:
    names = [name for name in arguments if name != "--needs"]
    if unknown := set(names) - set(PARTS):
        print(f"there is no part {', '.join(unknown)}, only {', '.join(PARTS)}", file=sys.stderr)
        return 2
    parts = names or list(PARTS)
    default = "all" if "libraries" in parts else "here"
    choose_platforms(os.environ.get("PLATFORMS", "").split() or [default])
    compiled = to_compile(parts)
    if "--needs" in arguments:
        needs = [platform.target for platform in compiled] + (["zig"] if compiled else [])
        needs += ["llvm-tools"] if any(map(pgo.applies_to, compiled)) else []
        print(*needs, *(part for part in parts if part in ("dotnet", "node")))
        return 0
    notices.write_all()
    libraries.build_all(compiled)
    for name in parts:
        print(f"--- {name}", flush=True)
        PARTS[name]()
    write_checksums()
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
