"""The platforms of a release, and what the steps of `make dist` share."""

from __future__ import annotations

import os
import re
import subprocess
import sys
import sysconfig
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parent.parent
# What a release consists of.
DIST = ROOT / "dist"
# Everything that is built on the way there.
WORK = ROOT / "build" / "dist"
LIBRARIES = WORK / "libraries"
# The oldest C library that the packages support. Zig's linker takes its symbol versions.
GLIBC = "2.17"
# The oldest major version of macOS that the packages support.
MACOS = 11
IS_MAC = sys.platform == "darwin"
MACOS_BINUTILS = "" if IS_MAC else "llvm-"


class Platform(NamedTuple):
    """One platform, under the names that Rust and the package managers have for it."""

    name: str
    target: str
    # File names of the libraries as cargo makes them.
    shared: str
    # Prefix of binutils.
    binutils: str
    wheel: str
    go: str
    nuget: str
    # Debian's architecture; empty if there is no Debian package.
    debian: str = ""

    @property
    def folder(self) -> Path:
        """Where the stripped libraries are."""
        return LIBRARIES / self.name

    @property
    def command(self) -> Path:
        """The stripped program `cluster-gossip`."""
        return self.folder / ("cluster-gossip.exe" if self.is_windows else "cluster-gossip")

    @property
    def is_windows(self) -> bool:
        return "windows" in self.target

    @property
    def is_macos(self) -> bool:
        return "darwin" in self.target

    @property
    def repack_strip(self) -> str:
        """The STRIP for installers. Stripping again could invalidate a macOS code signature."""
        return "true" if self.is_macos else self.binutils + "strip"


ALL_PLATFORMS = [
    Platform(
        name="linux-x86_64",
        target="x86_64-unknown-linux-gnu",
        shared="libcluster_gossip.so",
        binutils="",
        wheel="manylinux_2_17_x86_64.manylinux2014_x86_64",
        go="linux_amd64",
        nuget="linux-x64",
        debian="amd64",
    ),
    Platform(
        name="linux-aarch64",
        target="aarch64-unknown-linux-gnu",
        shared="libcluster_gossip.so",
        binutils="aarch64-linux-gnu-",
        wheel="manylinux_2_17_aarch64.manylinux2014_aarch64",
        go="linux_arm64",
        nuget="linux-arm64",
        debian="arm64",
    ),
    Platform(
        name="linux-musl-x86_64",
        target="x86_64-unknown-linux-musl",
        shared="libcluster_gossip.so",
        binutils="",
        wheel="musllinux_1_2_x86_64",
        go="linux_amd64_musl",
        nuget="linux-musl-x64",
    ),
    Platform(
        name="macos-arm64",
        target="aarch64-apple-darwin",
        shared="libcluster_gossip.dylib",
        binutils=MACOS_BINUTILS,
        wheel=f"macosx_{MACOS}_0_arm64",
        go="darwin_arm64",
        nuget="osx-arm64",
    ),
    Platform(
        name="macos-x86_64",
        target="x86_64-apple-darwin",
        shared="libcluster_gossip.dylib",
        binutils=MACOS_BINUTILS,
        wheel=f"macosx_{MACOS}_0_x86_64",
        go="darwin_amd64",
        nuget="osx-x64",
    ),
    Platform(
        name="windows-x86_64",
        target="x86_64-pc-windows-gnu",
        shared="cluster_gossip.dll",
        binutils="x86_64-w64-mingw32-",
        wheel="win_amd64",
        go="windows_amd64",
        nuget="win-x64",
    ),
]


def this_platform() -> Platform:
    musl = "musl-" if "musl" in (sysconfig.get_config_var("HOST_GNU_TYPE") or "") else ""
    system = os.uname()
    name = "macos" if IS_MAC else system.sysname.lower()
    return platform_named(f"{name}-{musl}{system.machine}")


def platform_named(name: str) -> Platform:
    if name == "here":
        return this_platform()
    for platform in ALL_PLATFORMS:
        if platform.name == name:
            return platform
    names = ", ".join(platform.name for platform in ALL_PLATFORMS)
    raise SystemExit(f"there are no packages for {name}: PLATFORMS takes all, here, {names}")


def choose_platforms(names: list[str]) -> None:
    chosen = ALL_PLATFORMS if "all" in names else map(platform_named, names)
    PLATFORMS[:] = dict.fromkeys(chosen)


# Those for which this run makes packages.
PLATFORMS = list(ALL_PLATFORMS)

VERSION = re.search(r'^version = "(.+)"', (ROOT / "Cargo.toml").read_text(), re.M)[1]


def run(*command: str | Path, cwd: Path = ROOT, **environment: str) -> None:
    """Runs a command. Ends the program with a message if it fails."""
    words = [str(word) for word in command]
    print("$", " ".join(words), flush=True)
    if status := subprocess.run(words, cwd=cwd, env={**os.environ, **environment}).returncode:
        raise SystemExit(f"{words[0]} ended with status {status}")


def output(*command: str | Path, cwd: Path = ROOT, **environment: str) -> str:
    """Returns the output of a command."""
    words = [str(word) for word in command]
    done = subprocess.run(
        words, cwd=cwd, env={**os.environ, **environment}, stdout=subprocess.PIPE, encoding="utf-8"
    )
    if done.returncode:
        raise SystemExit(f"{' '.join(words)} ended with status {done.returncode}")
    return done.stdout
