"""The system under test: Windows under Wine if TEST_PLATFORM is `wine`, otherwise this system."""

from __future__ import annotations

import contextlib
import functools
import json
import os
import re
import shutil
import subprocess
import sys
import zlib
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
IS_WINE = os.environ.get("TEST_PLATFORM") == "wine"
SYSTEM = "win32" if IS_WINE else sys.platform
IS_WINDOWS = SYSTEM == "win32"
NAMES = {
    "linux": "libcluster_gossip.so",
    "darwin": "libcluster_gossip.dylib",
    "win32": "cluster_gossip.dll",
}
HOST_BUILD = ROOT / "target/release"
BUILD = ROOT / "build/windows/x86_64-pc-windows-gnu/release" if IS_WINE else HOST_BUILD
WORK = ROOT / "build/platforms" / SYSTEM
EXE = ".exe" if IS_WINDOWS else ""
LIBRARY = BUILD / NAMES[SYSTEM]
CLI = BUILD / f"cluster-gossip{EXE}"
PYTHON = ROOT / "build/windows-tools/python.exe" if IS_WINE else Path(sys.executable)
DOTNET = ROOT / "build/windows-tools/dotnet/dotnet.exe" if IS_WINE else "dotnet"
CC = "x86_64-w64-mingw32-gcc" if IS_WINE else "gcc"
# Seconds after which a wait or a whole suite counts as hung.
PATIENCE = 60
SUITE_TIMEOUT = 1800


def native(word: str | Path) -> str:
    """A path as the target spells it."""
    is_mapped = IS_WINE and isinstance(word, Path)
    return "Z:" + str(word).replace("/", "\\") if is_mapped else str(word)


def command(*words: str | Path) -> list[str]:
    prefix = [str(ROOT / "tools/cross/wine.sh")] if IS_WINE else []
    return prefix + [native(word) for word in words]


def environment() -> dict[str, str]:
    ours = ("CLUSTER_GOSSIP_", "TEST_ALL", "PYTEST_")
    return {
        **{name: value for name, value in os.environ.items() if not name.startswith(ours)},
        "CLUSTER_GOSSIP_LIBRARY": native(LIBRARY),
        "PYTHONPATH": native(ROOT / "bindings/python/src"),
        "PYTHONUTF8": "1",
        # Shortens the C stress loops, because threads and sockets are slow under Wine.
        "GOSSIP_TEST_DIVISOR": "20" if IS_WINE else "1",
    }


def run(*words: str | Path, cwd: Path = ROOT, status: int = 0) -> str:
    """Runs a program on the target, checks its exit status, and returns all its output."""
    done = subprocess.run(
        command(*words),
        cwd=cwd,
        env=environment(),
        input="",
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        encoding="utf-8",
        errors="replace",
        timeout=SUITE_TIMEOUT,
        check=False,
    )
    if done.returncode != status:
        raise AssertionError(f"exit status {done.returncode}\n{done.stdout}")
    return done.stdout


@contextlib.contextmanager
def running(words: list[str], **variables: str) -> Iterator[subprocess.Popen[bytes]]:
    """Runs a process for the duration of the block."""
    env = {**environment(), **variables}
    # Under Wine, Python does not start if its standard streams are Linux files.
    pipe = subprocess.PIPE
    with subprocess.Popen(words, env=env, stdin=pipe, stdout=pipe, stderr=pipe) as process:
        try:
            yield process
        except BaseException:
            process.kill()
            print(*process.communicate(timeout=PATIENCE))
            raise
        process.kill()


@functools.cache
def link_flags() -> list[str]:
    if not IS_WINDOWS:
        return [f"-L{BUILD}", "-lcluster_gossip", f"-Wl,-rpath,{BUILD}"]
    # Windows finds the DLL next to the program. MinGW links it directly, whoever has built it.
    copy = WORK / LIBRARY.name
    copy.unlink(missing_ok=True)
    shutil.copy(LIBRARY, copy)
    return [copy.as_posix(), "-static"]


def build_c(source: Path) -> Path:
    program = WORK / f"c-{source.stem}{EXE}"
    flags = ["-std=gnu11", "-D_GNU_SOURCE=1", "-Werror=implicit", f"-I{ROOT}/include"]
    if IS_WINDOWS:
        flags += ["-include", str(ROOT / "tests/platforms/posix.h")]
    libraries = [*link_flags(), "-lpthread", "-lm"]
    subprocess.run([CC, *flags, source, "-o", program, *libraries], check=True)
    return program


def go_overlay() -> str:
    """A flag that keeps Go's standard library from using two calls that Wine 8 lacks."""
    root = Path(subprocess.check_output(["go", "env", "GOROOT"], text=True).strip())
    original, patched = root / "src/net/fd_windows.go", WORK / "fd_windows.go.txt"
    text = original.read_text().replace("windows.SIO_UDP_NETRESET", "syscall.SIO_UDP_CONNRESET")
    internal = root / "src/internal/syscall/windows/at_windows.go"
    if "TestDeleteatFallback" in internal.read_text():
        text += "func init() { windows.TestDeleteatFallback = true }\n"
    patched.write_text(text)
    (WORK / "overlay.json").write_text(json.dumps({"Replace": {str(original): str(patched)}}))
    return f"-overlay={WORK / 'overlay.json'}"


def build_go(name: str, folder: Path, *verb: str) -> Path:
    program, header = WORK / f"go-{name}{EXE}", ROOT / "include/cluster_gossip.h"
    variables = {
        "CC": CC,
        "CGO_ENABLED": "1",
        # Go's build cache does not notice changes of the header by itself.
        "CGO_CFLAGS": f"-I{header.parent.as_posix()} -DHEADER={zlib.crc32(header.read_bytes())}",
        "GOOS": "windows" if IS_WINDOWS else SYSTEM,
        "PKG_CONFIG": "true",
        "CGO_LDFLAGS": " ".join(link_flags()),
    }
    words = ["go", *verb, "-buildvcs=false", "-tags=gossip_shared", "-o", str(program)]
    words += [go_overlay()] if IS_WINE else []
    subprocess.run(words, cwd=folder, env={**os.environ, **variables}, check=True)
    return program


@functools.cache
def build_csharp(name: str, folder: Path) -> Path:
    """Compiles with the newest SDK's compiler, which needs neither NuGet nor a Unix shell."""
    sdks = subprocess.check_output(["dotnet", "--list-sdks"], text=True)
    version, home = re.findall(r"(\S+) \[(.*)\]", sdks)[-1]
    packs = Path(home).parent.glob("packs/Microsoft.NETCore.App.Ref/*/ref/net[0-9]*")
    versions = {int(float(pack.name[3:])): pack for pack in packs}
    major, pack = min(item for item in versions.items() if item[0] >= 8)
    output, references = WORK / name, list(pack.glob("*.dll"))
    flags = ["-nologo", "-unsafe", "-optimize", "-warn:0", "-langversion:8.0", f'-out:"{output}"']
    flags += ["-d:TRACE,NET,NETCOREAPP,NET8_0_OR_GREATER"]
    if output.suffix == ".dll":
        flags += ["-target:library", "-nullable:enable"]
    else:
        references += [build_csharp("ClusterGossip.dll", ROOT / "bindings/csharp/ClusterGossip")]
        framework = {"name": "Microsoft.NETCore.App", "version": f"{major}.0.0"}
        # Under Wine 8, .NET 10.0.0 crashes when it collects the dynamic methods of reflection.
        switch = "System.Runtime.CompilerServices.RuntimeFeature.IsDynamicCodeSupported"
        options = {"rollForward": "Major", "configProperties": {switch: not IS_WINE}}
        config = json.dumps({"runtimeOptions": {"framework": framework, **options}})
        output.with_suffix(".runtimeconfig.json").write_text(config)
    flags += [f'-r:"{file}"' for file in references]
    flags += [f'"{file}"' for file in folder.rglob("*.cs") if "obj" not in file.parts]
    (WORK / "csc.rsp").write_text("\n".join(flags), encoding="utf-8")
    compiler = Path(home, version, "Roslyn/bincore/csc.dll")
    subprocess.run(["dotnet", compiler, "-noconfig", f"@{WORK / 'csc.rsp'}"], check=True)
    return output
