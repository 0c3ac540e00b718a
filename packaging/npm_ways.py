"""Installs the npm package from its tarball and from a git URL, for `make dist-test`."""

from __future__ import annotations

import os
import re
import shlex
import shutil
from pathlib import Path

from npm import WITH_NODE
from platforms import DIST, ROOT, VERSION, run
from source_ways import git_url, shared_build
from ways import LOOKS, PROGRAMS, Command, way

TARBALL = f"{DIST}/cluster-gossip-{VERSION}.tgz"
PAGES = [ROOT / "docs/install.md", ROOT / "docs/reference/installation.md"]
CURRENT_TOOLS = [
    ROOT / "tools/setup/package-managers/node_modules/.bin",
    ROOT / "build/node/bin",
]
# With --offline, npx cannot hide a missing CLI by downloading a package of that name.
CLI_RUNNERS = {"npm": "npx --offline", "pnpm": "pnpm exec", "yarn": "yarn"}


def create_project(folder: Path) -> None:
    (folder / "package.json").write_text('{"private": true}\n')
    shutil.copy(PROGRAMS / "member.mjs", folder)


def install_without_scripts(folder: Path, *packages: str) -> None:
    create_project(folder)
    options = ["--no-audit", "--no-fund", "--ignore-scripts"]
    run(WITH_NODE, "npm", "install", *options, *packages, cwd=folder)


@way("*.tgz", "node")
def npm(folder: Path) -> Command:
    """Uses the npm that comes with Node.js, which is often older than the current version."""
    install_without_scripts(folder, TARBALL)
    LOOKS["npm"] = [str(WITH_NODE), str(folder / "node_modules/.bin/cluster-gossip")]
    return [str(WITH_NODE), "node", str(folder / "member.mjs")]


@way("*.tgz", "node")
def npm_socketio(folder: Path) -> None:
    install_without_scripts(folder, TARBALL, "socket.io@4", "socket.io-client@4")
    run(WITH_NODE, "node", shutil.copy(PROGRAMS / "socketio.mjs", folder), cwd=folder)


def documented_commands(name: str) -> str:
    for page in PAGES:
        text = page.read_text(encoding="utf-8")
        if block := re.search(rf"```sh name={name}\n(.*?)```", text, re.DOTALL):
            return block[1]
    raise SystemExit(f"the installation pages have no code block named {name}")


def in_project(folder: Path, script: str) -> Command:
    """Returns a command that runs a shell script with the current Node.js and package managers."""
    tools = shlex.quote(os.pathsep.join(map(str, CURRENT_TOOLS)))
    return ["sh", "-ec", f"PATH={tools}:$PATH; cd {shlex.quote(str(folder))}; {script}", "sh"]


def install_as_documented(name: str, folder: Path, url: str = "") -> Command:
    """Runs the manual's code block with this name, which starts with the package manager."""
    create_project(folder)
    script = documented_commands(name).replace("VERSION", VERSION).replace("URL", url)
    variables = shared_build() if url else {"D": str(DIST)}
    run(*in_project(folder, script), cwd=folder, npm_config_audit="false", **variables)
    # The launcher would fall back to a CLI in the PATH.
    if not any(folder.rglob("bindings/node/native/*/cluster-gossip")):
        raise SystemExit("the installed package has no CLI")
    manager = name.split("-")[0]
    LOOKS[name] = in_project(folder, f'exec {CLI_RUNNERS[manager]} cluster-gossip "$@"')
    node = "yarn node" if manager == "yarn" else "node"
    return in_project(folder, f'exec {node} member.mjs "$@"')


@way("*.tgz", "package-managers")
def npm_tarball(folder: Path) -> Command:
    return install_as_documented("npm-tarball", folder)


@way("*.tgz", "package-managers")
def pnpm_tarball(folder: Path) -> Command:
    return install_as_documented("pnpm-tarball", folder)


@way("*.tgz", "package-managers")
def yarn_tarball(folder: Path) -> Command:
    return install_as_documented("yarn-tarball", folder)


@way(needs="package-managers")
def npm_git(folder: Path) -> Command:
    return install_as_documented("npm-git", folder, git_url(folder))


@way(needs="package-managers")
def pnpm_git(folder: Path) -> Command:
    return install_as_documented("pnpm-git", folder, git_url(folder))


@way(needs="package-managers")
def yarn_git(folder: Path) -> Command:
    # Yarn rejects a URL without a host, and git ignores the host of a file URL.
    url = git_url(folder).replace("file://", "file://127.0.0.1")
    return install_as_documented("yarn-git", folder, url)
