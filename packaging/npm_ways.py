"""Installs the npm package from its tarball and from a git URL, for `make dist-test`."""

from __future__ import annotations

import shutil
from pathlib import Path

from npm import WITH_NODE
from platforms import DIST, VERSION, run
from source_ways import git_url, shared_build
from ways import PROGRAMS, Command, way


def install(folder: Path, arguments: list[str], variables: dict[str, str]) -> Command:
    (folder / "package.json").write_text('{"private": true}\n')
    run(WITH_NODE, "npm", "install", "--no-audit", "--no-fund", *arguments, cwd=folder, **variables)
    return [str(WITH_NODE), "node", str(shutil.copy(PROGRAMS / "member.mjs", folder))]


@way("*.tgz", "node")
def npm(folder: Path) -> Command:
    return install(folder, ["--ignore-scripts", f"{DIST}/cluster-gossip-{VERSION}.tgz"], {})


@way("*.tgz", "node")
def npm_socketio(folder: Path) -> None:
    tarball = f"{DIST}/cluster-gossip-{VERSION}.tgz"
    install(folder, ["--ignore-scripts", tarball, "socket.io@4", "socket.io-client@4"], {})
    run(WITH_NODE, "node", shutil.copy(PROGRAMS / "socketio.mjs", folder), cwd=folder)


@way(needs="node")
def npm_git(folder: Path) -> Command:
    return install(folder, [f"git+{git_url(folder)}"], shared_build())
