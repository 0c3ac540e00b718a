"""Adds the native library and the command `cluster-gossip` to the wheel, which then fits this
platform and every Python 3.

They are the first of these:

- the files in the environment variables CLUSTER_GOSSIP_LIBRARY and CLUSTER_GOSSIP_COMMAND. With the
  first alone, the wheel has no command;
- what cargo builds from the repository, or from the folder ``rust`` of a release's source package;
- without cargo, the release build that the repository has.

CLUSTER_GOSSIP_WHEEL_PLATFORM is the platform tag, such as a manylinux tag. The default is the tag
of this machine. CLUSTER_GOSSIP_SBOM is a list of the library's parts, for the wheel.
"""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
import sysconfig
import tempfile
from pathlib import Path
from typing import Any, Dict, NoReturn, Optional, Tuple

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

# By the beginning of the platform tag.
NAMES = {"macosx": "libcluster_gossip.dylib", "win": "cluster_gossip.dll"}
COMMAND = "cluster-gossip.exe" if sys.platform == "win32" else "cluster-gossip"

# The oldest macOS that rustc builds for, by architecture.
MACOS_OLDEST = {"arm64": (11, 0), "x86_64": (10, 12)}


def local_tag() -> str:
    """Returns the platform tag of a library that is built on this machine."""
    platform = sysconfig.get_platform()
    if not platform.startswith("macosx"):
        return platform.replace("-", "_").replace(".", "_")
    # The interpreter may be universal, or built for another version of macOS than the library.
    machine = platform.rpartition("-")[2]
    machine = machine if machine in MACOS_OLDEST else os.uname().machine
    wanted = re.findall(r"\d+", os.environ.get("MACOSX_DEPLOYMENT_TARGET", "") + ".0.0")
    major, minor = max((int(wanted[0]), int(wanted[1])), MACOS_OLDEST[machine])
    # Since macOS 11, pip accepts only the minor version 0.
    return f"macosx_{major}_{minor if major == 10 else 0}_{machine}"


class NativeLibraryHook(BuildHookInterface):  # type: ignore[type-arg]
    """Called by hatchling for wheels."""

    def initialize(self, version: str, build_data: Dict[str, Any]) -> None:
        repository = self._repository()
        named = os.environ.get("CLUSTER_GOSSIP_LIBRARY")
        is_binding_alone = repository != Path(self.root) and not shutil.which("cargo")
        if version == "editable" and (named or is_binding_alone):
            # The package finds the library through CLUSTER_GOSSIP_LIBRARY or by name.
            return
        platform = os.environ.get("CLUSTER_GOSSIP_WHEEL_PLATFORM") or local_tag()
        names = [name for system, name in NAMES.items() if platform.startswith(system)]
        name = names[0] if names else "libcluster_gossip.so"
        # Removed when the build ends.
        self._copies = tempfile.TemporaryDirectory()
        if named and not Path(named).is_file():
            self._fail(f"CLUSTER_GOSSIP_LIBRARY is {named}, and there is no such file.")
        library, built = (Path(named).resolve(), None) if named else self._find(repository, name)
        library = self._without_debug_information(library)
        build_data["pure_python"] = False
        build_data["tag"] = "py3-none-" + platform
        if version == "editable":
            source = Path(__file__).parent / "src" / "cluster_gossip" / "_native"
            source.mkdir(exist_ok=True)
            # A running program may have the old file mapped.
            (source / name).unlink(missing_ok=True)
            shutil.copy(library, source / name)
        else:
            build_data["force_include"][str(library)] = f"cluster_gossip/_native/{name}"
        command = os.environ.get("CLUSTER_GOSSIP_COMMAND")
        if built and not command:
            command = str(self._without_debug_information(built))
        if command:
            build_data["shared_scripts"][command] = Path(command).name
        sbom = os.environ.get("CLUSTER_GOSSIP_SBOM")
        if sbom:
            build_data["sbom_files"].append(sbom)

    def _repository(self) -> Path:
        """Returns the folder of the Rust sources."""
        root = Path(self.root)
        if (root / "Cargo.toml").is_file():
            return root
        return root / "rust" if (root / "rust").is_dir() else (root / ".." / "..").resolve()

    def _find(self, repository: Path, name: str) -> Tuple[Path, Optional[Path]]:
        """Returns the paths of the library and the command. Builds them if possible."""
        target = Path(os.environ.get("CARGO_TARGET_DIR") or repository / "target").resolve()
        library, command = target / "release" / name, target / "release" / COMMAND
        manifest = repository / "bindings" / "c" / "Cargo.toml"
        cargo = shutil.which("cargo")
        if cargo and manifest.is_file():
            # Also in a built tree, because only cargo knows whether the sources have changed.
            self._check_rust(cargo, manifest)
            self._build(cargo, repository, target)
        elif library.is_file():
            header = repository / "include" / "cluster_gossip.h"
            if header.is_file() and header.stat().st_mtime > library.stat().st_mtime:
                self.app.display_warning(
                    f"{library} is older than {header} and may lack functions. Run make build and "
                    "install again."
                )
        elif manifest.is_file():
            self._fail(
                "Cluster Gossip is built with Rust, and cargo was not found in the PATH.\n"
                "Install Rust 1.100 or later (https://rustup.rs), open a new shell and try again."
            )
        else:
            self._fail(
                "This source package does not contain the native library of Cluster Gossip.\n"
                "Install a wheel for your platform. Or build the library in the repository\n"
                "(make build), set CLUSTER_GOSSIP_LIBRARY to the path of the library, and install\n"
                "again."
            )
        return library, command if command.is_file() else None

    def _check_rust(self, cargo: str, manifest: Path) -> None:
        """An old cargo would only say that it cannot read the manifest."""
        said = subprocess.run([cargo, "--version"], cwd=manifest.parent, capture_output=True).stdout
        have = re.match(rb"cargo (\d+)\.(\d+)", said)
        wanted = re.search(rb'rust-version = "(\d+)\.(\d+)', manifest.read_bytes())
        if have and wanted and [*map(int, have.groups())] < [*map(int, wanted.groups())]:
            old, new = (b".".join(found.groups()).decode() for found in (have, wanted))
            self._fail(
                f"Cluster Gossip needs Rust {new} or later, and {cargo} is {old}.\n"
                "Run `rustup update stable`, or install Rust from https://rustup.rs, and try again."
            )

    def _build(self, cargo: str, repository: Path, target: Path) -> None:
        command = [cargo, "build", "--release", "--locked", "--target-dir", str(target)]
        command += ["--package", "cluster-gossip-capi", "--package", "cluster-gossip-cli"]
        # The wheel is for this machine.
        variables = {key: text for key, text in os.environ.items() if key != "CARGO_BUILD_TARGET"}
        toolchain = subprocess.run([cargo, "-vV"], cwd=repository, capture_output=True).stdout
        if re.search(rb"host: .*-musl", toolchain):
            # By default, rustup's toolchain links musl statically and skips the shared library.
            variables["RUSTFLAGS"] = (
                variables.get("RUSTFLAGS", "") + " -Ctarget-feature=-crt-static"
            )
        mac = re.search(rb"host: (\w+)-apple-darwin", toolchain)
        if mac and not local_tag().endswith(mac[1].decode().replace("aarch64", "arm64")):
            self._fail(
                f"Rust builds for {mac[1].decode()}, but this Python needs {local_tag()}.\n"
                "Use a Python and a Rust toolchain of the same architecture."
            )
        # One at a time, because with MSVC both write cluster_gossip.pdb.
        for kind in ("--lib", "--bins"):
            if subprocess.run([*command, kind], cwd=repository, env=variables).returncode != 0:
                self._fail("Cluster Gossip could not be built: see the output of cargo above.")

    def _without_debug_information(self, library: Path) -> Path:
        """Copies a file without debug information, which is nine tenths of it."""
        strip = shutil.which(os.environ.get("STRIP") or "strip")
        if strip is None or not sys.platform.startswith("linux"):
            return library
        copy = Path(self._copies.name, library.name)
        if (
            subprocess.run([strip, "--strip-unneeded", "-o", str(copy), str(library)]).returncode
            != 0
        ):
            # As for a library of another architecture.
            self.app.display_warning(
                f"{strip} failed, so {library} keeps its debug information. STRIP names another "
                "strip."
            )
            return library
        # STRIP=true writes nothing.
        return copy if copy.is_file() else library

    def _fail(self, text: str) -> NoReturn:
        """Ends the build with a message instead of a stack trace."""
        self.app.abort(text)
        raise SystemExit(1)
