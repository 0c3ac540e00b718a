"""Builds the npm tarball, which has each platform's library and CLI, and no install script."""

from __future__ import annotations

import json
import shutil

from notices import LICENSES
from platforms import DIST, PLATFORMS, ROOT, WORK, Platform, run

WITH_NODE = ROOT / "tools" / "with-node.sh"


def folder_name(platform: Platform) -> str:
    """The folder that bindings/node/src/platform.ts searches, such as linux-x64-musl."""
    return platform.go.replace("windows", "win32").replace("amd64", "x64").replace("_", "-")


def build_all() -> None:
    package = WORK / "npm"
    shutil.rmtree(package, ignore_errors=True)
    for folder in ("bindings/node/bin", "bindings/node/lib"):
        shutil.copytree(ROOT / folder, package / folder)
    for path in (ROOT / "bindings/node/README.md", *LICENSES):
        shutil.copy(path, package)
    for platform in PLATFORMS:
        native = package / "bindings/node/native" / folder_name(platform)
        native.mkdir(parents=True)
        shutil.copy(platform.folder / platform.shared, native)
        shutil.copy(platform.command, native)
    manifest = json.loads((ROOT / "package.json").read_text(encoding="utf-8"))
    for key in ("scripts", "devDependencies", "prettier", "files"):
        del manifest[key]
    (package / "package.json").write_text(json.dumps(manifest, indent=2) + "\n", encoding="utf-8")
    DIST.mkdir(exist_ok=True)
    run(WITH_NODE, "npm", "pack", "--loglevel=warn", "--pack-destination", DIST, cwd=package)
