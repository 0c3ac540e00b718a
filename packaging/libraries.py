"""Builds the libraries and the command for each platform, and checks what can be checked here.

Zig is the C compiler and linker for Linux, because it links for any version of glibc and for musl.
It also links for macOS without Apple's SDK.
"""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from pathlib import Path

import macho
import pgo
from platforms import GLIBC, IS_MAC, MACOS, ROOT, WORK, Platform, output, run

# Libraries that each system of the platform has. libgcc_s is not among them, because musl systems
# often lack it.
SYSTEM = {
    "gnu": r"(libc|libm|libpthread|libdl|librt|libutil)\.so\.\d|ld-linux-.*",
    "musl": r"libc\.musl-.*",
}


def build_all(platforms: list[Platform]) -> None:
    for platform in platforms:
        build(platform)
        check(platform)


def build(platform: Platform) -> None:
    """Builds for the platform and puts the files into its folder, without debug information."""
    cargo = Path(os.environ.get("CARGO_HOME", Path.home() / ".cargo"))
    # Panic messages name source files. They must not depend on the machine.
    flags = [f"--remap-path-prefix={cargo}=/cargo", f"--remap-path-prefix={ROOT}/build=/build"]
    command, target = "zigbuild", platform.target
    if "musl" in target:
        # By default rustc makes no shared library for musl.
        flags.append("-Ctarget-feature=-crt-static")
    elif platform.is_windows or platform.is_macos and IS_MAC:
        command = "build"
    elif not platform.is_macos:
        target += f".{GLIBC}"
    built = WORK / "target"
    if pgo.applies_to(platform):
        flags += pgo.FLAGS
        instrumented = pgo.FOLDER / "target"
        compile_all([command, "--lib"], target, instrumented, [*flags, "-Cprofile-generate"])
        profile = pgo.record(instrumented / platform.target / "release" / platform.shared)
        flags.append(f"-Cprofile-use={profile}")
    compile_all([command], target, built, flags)
    platform.folder.mkdir(parents=True, exist_ok=True)
    made = built / platform.target / "release"
    if pgo.applies_to(platform):
        pgo.check_applied(made / "libcluster_gossip.a")
    strip = platform.binutils + "strip"
    for file in (platform.folder / platform.shared, platform.command):
        if platform.is_macos:
            # rustc has stripped and signed it.
            shutil.copy(made / file.name, file)
            continue
        run(strip, "--strip-unneeded", "-o", file, made / file.name)
        if "musl" in platform.target:
            # The name of musl on Alpine, and for auditwheel. Zig knows it as libc.so, which on
            # other systems is another file.
            name = f"libc.musl-{platform.target.split('-')[0]}.so.1"
            run("patchelf", "--replace-needed", "libc.so", name, file)
    static = Path(shutil.copy(made / "libcluster_gossip.a", platform.folder))
    if platform.is_windows:
        shutil.copy(made / "libcluster_gossip.dll.a", platform.folder)
        remove_bitcode(static, platform.binutils + "ar")
    run(strip, "-S", static)
    run("bindings/c/hide-symbols.sh", static, BINUTILS=platform.binutils)
    if platform.is_macos and not IS_MAC:
        macho.link(platform, header_functions())


def compile_all(command: list[str], target: str, built: Path, flags: list[str]) -> None:
    run(
        *("cargo", *command, "--target", target, "--release", "--locked"),
        *("--package", "cluster-gossip-capi", "--package", "cluster-gossip-cli"),
        *("--target-dir", built),
        CARGO_ENCODED_RUSTFLAGS="\x1f".join(flags),
        CARGO_INCREMENTAL="0",
        CARGO_PROFILE_RELEASE_DEBUG="0",
        # Packages are built once, so the time for one codegen unit and LTO does not matter here.
        CARGO_PROFILE_RELEASE_CODEGEN_UNITS="1",
        CARGO_PROFILE_RELEASE_LTO="thin",
        CARGO_PROFILE_RELEASE_STRIP="symbols",
        MACOSX_DEPLOYMENT_TARGET=f"{MACOS}.0",
    )


def remove_bitcode(library: Path, archiver: str) -> None:
    """Removes what Rust's standard library has for LLVM only, because strip cannot read it."""
    # The archiver complains at length that it cannot read them either.
    quiet = {"stderr": subprocess.DEVNULL, "check": True, "encoding": "utf-8"}
    names = subprocess.run([archiver, "t", library], stdout=subprocess.PIPE, **quiet).stdout.split()
    bitcode = [name for name in names if name.endswith(".dwo")]
    subprocess.run([archiver, "d", library, *bitcode], stdout=subprocess.DEVNULL, **quiet)


def check(platform: Platform) -> None:
    """Checks that library and command load on every system of the platform."""
    library = platform.folder / platform.shared
    for file in (library, platform.command):
        if platform.is_macos:
            wrong = macho.check(file, platform)
        else:
            wrong = check_dll(file) if platform.is_windows else check_elf(file, platform.target)
        if file == library:
            wrong += check_library(file, platform)
        if str(Path.home()).encode() in file.read_bytes():
            wrong.append(f"contains the path {Path.home()}")
        if wrong:
            raise SystemExit(f"{file}: {'; '.join(wrong)}")
        print(f"{platform.name}: {file.name}, {file.stat().st_size / 1e6:.1f} MB, checked")


def check_elf(file: Path, target: str) -> list[str]:
    """Returns what keeps a file from loading on some Linux."""
    text = output("readelf", "--wide", "--dynamic", "--version-info", file)
    wrong = []
    if re.search(r"\((RPATH|RUNPATH)\)", text):
        wrong.append("has a path of the machine that built it")
    needed = re.findall(r"Shared library: \[(.*)\]", text)
    kind = "musl" if "musl" in target else "gnu"
    if others := [name for name in needed if not re.fullmatch(SYSTEM[kind], name)]:
        wrong.append(f"needs {', '.join(others)}")
    oldest = tuple(map(int, GLIBC.split(".")))
    versions = {tuple(map(int, found.split("."))) for found in re.findall(r"GLIBC_([\d.]+)", text)}
    if newer := [version for version in versions if version > oldest]:
        wrong.append(f"needs glibc {'.'.join(map(str, max(newer)))}")
    return wrong


def check_dll(file: Path) -> list[str]:
    """Returns what keeps a file from loading on some Windows."""
    text = output("x86_64-w64-mingw32-objdump", "--private-headers", file)
    # Windows has none of GCC's libraries.
    others = re.findall(r"DLL Name: (lib.*)", text)
    return [f"needs {', '.join(others)}"] if others else []


def check_library(library: Path, platform: Platform) -> list[str]:
    """Returns what programs would miss in the shared library."""
    if platform.is_macos:
        return macho.check(library, platform) + compare_exports(macho.exports(library))
    if platform.is_windows:
        text = output("x86_64-w64-mingw32-objdump", "--private-headers", library)
        names = text.split("[Ordinal/Name Pointer] Table", 1)[-1]
        return compare_exports(re.findall(r"^\s+\[ *\d+\].*\s(\w+)$", names, re.M))
    text = output("readelf", "--wide", "--dynamic", "--dyn-syms", library)
    wrong = []
    if "Library soname: [libcluster_gossip.so.1]" not in text:
        wrong.append("has another SONAME")
    if not re.search(r"FLAGS_1.*NODELETE", text):
        wrong.append("may be unloaded while its threads run")
    return wrong + compare_exports(re.findall(r"(?:GLOBAL|WEAK) +DEFAULT +\d+ (\w+)", text))


def header_functions() -> set[str]:
    """The functions of the header, of which the C++ binding has a generated list."""
    generated = ROOT / "bindings" / "cpp" / "cluster_gossip" / "functions.h"
    return set(re.findall(r"X\((gossip_\w+)\)", generated.read_text()))


def compare_exports(exported: list[str]) -> list[str]:
    expected = header_functions()
    wrong = []
    if missing := expected - set(exported):
        wrong.append(f"does not export {', '.join(sorted(missing))}")
    if more := set(exported) - expected:
        wrong.append(f"also exports {', '.join(sorted(more))}")
    return wrong
