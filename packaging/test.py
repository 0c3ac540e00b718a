"""Installs in each way, each in an empty folder, and tests the result: test.py [--needs] [NAME...]

This file has the ways for the packages of dist/, which install from files, without a network.
source_ways.py has those from the repository. Without names, it skips packages that were not made.
With --needs it only prints what tools/setup.sh has to install.

Each way builds a program in test/ with what was installed, and two processes of it must share a
value. At the end, all programs run as one cluster and must see each other. The installed commands
`cluster-gossip` must see them too. The tests of the C interface run against the packaged libraries
for Linux.

The last line is "N passed, N failed, N skipped".
"""

from __future__ import annotations

import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import zipfile
from pathlib import Path

import npm_ways  # noqa: F401 (it registers its ways)
import source_ways  # noqa: F401 (it registers its ways)
from archives import MULTIARCH, NAME
from go_module import PATH as GO_MODULE
from libraries import check_library
from nuget import DOTNET, ENVIRONMENT, LOCAL
from platforms import DIST, PLATFORMS, ROOT, VERSION, WORK, output, run
from ways import LOOKS, PROGRAMS, QUICK_BUILD, WAYS, Command, way

VCPKG = ROOT / "build" / "vcpkg"
# It has Zig and hatchling.
PYTHON = str(ROOT / "build" / "venv-dist" / "bin" / "python")
EMULATOR = ["qemu-aarch64-static", "-L", "/usr/aarch64-linux-gnu"]
ZIG = f"{PYTHON} -m ziglang cc -target"
# By default, the wrapper calls the distribution's GCC, which may be too old for C23.
MUSL_GCC = "env REALGCC=gcc musl-gcc"
# Ends a test run that hangs. A machine under load needs a fraction of it for one cluster.
PATIENCE_SECONDS = 300
C_TESTS = ["contract", "state", "events", "cluster", "agreement", "callbacks"]
GO_ZIP = f"go/{GO_MODULE}/@v/*.zip"


@way("SHA256SUMS")
def checksums(_: Path) -> None:
    run("sha256sum", "--check", "--quiet", "SHA256SUMS", cwd=DIST)


def unpacked(folder: Path, name: str) -> Path:
    """Unpacks the archive of a platform."""
    (archive,) = DIST.glob(f"{NAME}-{name}.*")
    shutil.unpack_archive(archive, folder)
    return folder / f"{NAME}-{name}"


def with_libraries(folder: Path) -> Command:
    return ["env", f"LD_LIBRARY_PATH={folder}"]


# ---- C and C++


@way("*-linux-x86_64.tar.gz")
def c_archive(folder: Path) -> Command:
    root = unpacked(folder, "linux-x86_64")
    found = output(
        *("pkg-config", "--cflags", "--libs", "cluster_gossip"),
        PKG_CONFIG_PATH=str(root / "lib" / "pkgconfig"),
    )
    run("cc", PROGRAMS / "member.c", "-o", folder / "member", *found.split())
    return [*with_libraries(root / "lib"), str(folder / "member")]


@way("*-linux-x86_64.tar.gz", "cmake")
def cpp_static(folder: Path) -> Command:
    root = unpacked(folder, "linux-x86_64")
    return cmake(folder, "find_package(cluster_gossip REQUIRED)", "static", CMAKE_PREFIX_PATH=root)


@way("*-source.tar.gz", "cmake")
def cpp_source(folder: Path) -> Command:
    """The source tree as a part of another project."""
    root = unpacked(folder, "source")
    root = root.rename(folder / "gossip") if root.exists() else folder / NAME
    fetch = f"""
        include(FetchContent)
        FetchContent_Declare(cluster_gossip SOURCE_DIR "{root}")
        FetchContent_MakeAvailable(cluster_gossip)
    """
    return cmake(folder, fetch, "cluster_gossip")


def cmake(folder: Path, find: str, target: str, **settings: Path) -> Command:
    """Builds the C++ program with a target of the package."""
    (folder / "CMakeLists.txt").write_text(f"""
        cmake_minimum_required(VERSION 4.4)
        project(member CXX)
        set(CMAKE_CXX_STANDARD 23)
        {find}
        add_executable(member "{PROGRAMS}/member.cpp")
        target_link_libraries(member PRIVATE cluster_gossip::{target})
    """)
    build = folder / "build"
    given = [f"-D{name}={value}" for name, value in settings.items()]
    run("cmake", "-S", folder, "-B", build, *given)
    run("cmake", "--build", build, **QUICK_BUILD)
    return [str(build / "member")]


@way("*_amd64.deb")
def c_debian(folder: Path) -> Command:
    """dpkg installs into a system of its own, which has none of the other packages."""
    (folder / "var/lib/dpkg/info").mkdir(parents=True)
    (folder / "var/lib/dpkg/updates").mkdir()
    (folder / "var/lib/dpkg/status").touch()
    packages = DIST.glob("*cluster-gossip*_amd64.deb")
    run("dpkg", f"--root={folder}", "--force-depends", "--install", *packages)
    LOOKS["c-debian"] = [str(folder / "usr/bin/cluster-gossip")]
    libraries = folder / "usr/lib" / MULTIARCH["amd64"]
    found = output(
        *("pkg-config", "--cflags", "--libs", "cluster_gossip"),
        PKG_CONFIG_PATH=str(libraries / "pkgconfig"),
        PKG_CONFIG_SYSROOT_DIR=str(folder),
    )
    run("cc", PROGRAMS / "member.c", "-o", folder / "member", *found.split())
    return [*with_libraries(libraries), str(folder / "member")]


@way("*-source.tar.gz", "conan")
def c_conan(folder: Path) -> Command:
    """Conan builds from the source archive, and links the static library."""
    recipe = folder / "recipe"
    shutil.copytree(DIST / "conan", recipe)
    data = recipe / "conandata.yml"
    address = f"https://github.com/cluster-gossip/cluster-gossip/releases/download/v{VERSION}"
    data.write_text(data.read_text().replace(address, f"file://{DIST}"))
    home = {"CONAN_HOME": str(folder / "home"), **QUICK_BUILD}
    conan = [ROOT / "build" / "venv-conan" / "bin" / "conan"]
    run(*conan, "profile", "detect", **home)
    shared = "--options=cluster-gossip/*:shared=False"
    run(*conan, "create", recipe, f"--version={VERSION}", shared, **home)
    run(
        *(*conan, "install", f"--requires=cluster-gossip/{VERSION}", shared),
        *("--generator=PkgConfigDeps", f"--output-folder={folder}"),
        **home,
    )
    found = output(
        *("pkg-config", "--cflags", "--libs", "cluster_gossip"), PKG_CONFIG_PATH=str(folder)
    )
    run("cc", PROGRAMS / "member.c", "-o", folder / "member", *found.split())
    return [str(folder / "member")]


@way("*-source.tar.gz", "vcpkg")
def cpp_vcpkg(folder: Path) -> Command:
    """vcpkg finds the source archive among its downloads."""
    shutil.copy(DIST / f"{NAME}-source.tar.gz", folder)
    run(
        *("vcpkg", "install", "cluster-gossip", f"--overlay-ports={DIST}/vcpkg"),
        *(f"--x-{name}-root={folder}/{name}" for name in ("install", "buildtrees", "packages")),
        *(f"--downloads-root={folder}", "--binarysource=clear", "--disable-metrics"),
        cwd=folder,
        PATH=f"{VCPKG}/bin:{os.environ['PATH']}",
        VCPKG_ROOT=str(VCPKG / "share" / "vcpkg"),
        VCPKG_FORCE_SYSTEM_BINARIES="1",
        **QUICK_BUILD,
    )
    find, root = "find_package(cluster_gossip REQUIRED)", folder / "install" / "x64-linux"
    return cmake(folder, find, "cluster_gossip", CMAKE_PREFIX_PATH=root)


@way("*-linux-aarch64.tar.gz", "zig qemu")
def c_aarch64(folder: Path) -> Command:
    root = unpacked(folder, "linux-aarch64")
    compile_with(f"{ZIG} aarch64-linux-gnu.2.17", root, folder, "-lcluster_gossip")
    LOOKS["c-aarch64"] = [*EMULATOR, str(root / "bin" / "cluster-gossip")]
    return [*EMULATOR, "-E", f"LD_LIBRARY_PATH={root}/lib", str(folder / "member")]


@way("*-linux-musl-x86_64.tar.gz", "musl")
def c_musl(folder: Path) -> Command:
    root = unpacked(folder, "linux-musl-x86_64")
    compile_with(MUSL_GCC, root, folder, "-lcluster_gossip")
    LOOKS["c-musl"] = [str(root / "bin" / "cluster-gossip")]
    return [*with_libraries(root / "lib"), str(folder / "member")]


@way("*-windows-x86_64.zip", "wine")
def c_windows(folder: Path) -> Command:
    root = unpacked(folder, "windows-x86_64")
    compile_with("x86_64-w64-mingw32-gcc", root, folder, "-lcluster_gossip.dll")
    shutil.copy(root / "bin" / "cluster_gossip.dll", folder)
    LOOKS["c-windows"] = [*wine(), str(root / "bin" / "cluster-gossip.exe")]
    return [*wine(), str(folder / "member.exe")]


def compile_with(compiler: str, root: Path, folder: Path, library: str) -> None:
    include, libraries = f"-I{root}/include", f"-L{root}/lib"
    program = PROGRAMS / "member.c"
    run(*compiler.split(), program, "-o", folder / "member", include, libraries, library)


@way("*-linux-x86_64.tar.gz")
def interface_glibc(folder: Path) -> None:
    run_c_tests(unpacked(folder, "linux-x86_64"), "cc", [])


@way("*-linux-musl-x86_64.tar.gz", "musl")
def interface_musl(folder: Path) -> None:
    run_c_tests(unpacked(folder, "linux-musl-x86_64"), MUSL_GCC, [])


@way("*-linux-aarch64.tar.gz", "zig qemu")
def interface_aarch64(folder: Path) -> None:
    run_c_tests(unpacked(folder, "linux-aarch64"), f"{ZIG} aarch64-linux-gnu", EMULATOR)


def run_c_tests(root: Path, compiler: str, emulator: Command) -> None:
    flags = ["-std=c23", "-D_GNU_SOURCE", f"-I{root}/include", f"-L{root}/lib"]
    flags += [f"-Wl,-rpath,{root}/lib", "-lcluster_gossip", "-lpthread", "-lm"]
    # QEMU has threads of its own, and may fail in a forked child.
    for name in C_TESTS if emulator else [*C_TESTS, "guest", "fork"]:
        run(*compiler.split(), ROOT / "tests" / "c" / f"{name}.c", "-o", root / name, *flags)
        run("timeout", str(PATIENCE_SECONDS), *emulator, root / name)


def wine() -> Command:
    """Returns the command that runs a program for Windows."""
    run("tools/cross/wine.sh", "--prepare")
    return [str(ROOT / "tools" / "cross" / "wine.sh")]


# ---- Python


def virtual_environment(folder: Path, *options: str) -> str:
    run("python3", "-m", "venv", *options, folder)
    return str(folder / "bin" / "python")


@way("*manylinux*_x86_64.whl")
def python(folder: Path) -> Command:
    interpreter = virtual_environment(folder)
    pip = [interpreter, "-m", "pip", "install", "--no-index"]
    run(*pip, "--find-links", DIST, "--only-binary", ":all:", "cluster-gossip")
    LOOKS["python"] = [str(folder / "bin" / "cluster-gossip")]
    return [interpreter, str(PROGRAMS / "member.py")]


@way("*manylinux*_x86_64.whl")
def python_backplanes(_: Path) -> None:
    """The extras must bring all that the adapters import. pip downloads the frameworks."""
    (wheel,) = DIST.glob("*manylinux*_x86_64.whl")
    pins = ROOT / "tools" / "setup" / "requirements-backplanes.txt"
    with tempfile.TemporaryDirectory(prefix="dist-test-") as outside:
        interpreter = virtual_environment(Path(outside))
        run(interpreter, "-m", "pip", "install", "-c", pins, f"{wheel}[channels,socketio]")
        run(interpreter, "-I", PROGRAMS / "backplanes.py", cwd=Path(outside))


@way("cluster_gossip-*.tar.gz", "zig")
def python_source(folder: Path) -> Command:
    """pip builds the library with cargo."""
    target = folder / "packages"
    pip = [PYTHON, "-m", "pip", "install", "--no-index", "--no-build-isolation"]
    (source,) = DIST.glob("cluster_gossip-*.tar.gz")
    run(*pip, "--target", target, source, **QUICK_BUILD)
    return ["env", f"PYTHONPATH={target}", "python3", str(PROGRAMS / "member.py")]


@way("cluster_gossip-*.tar.gz", "zig")
def python_without_cargo(folder: Path) -> None:
    """The source package names the missing tool."""
    pip = [PYTHON, "-m", "pip", "wheel", "--no-index", "--no-build-isolation"]
    command = [*pip, "--no-cache-dir", *DIST.glob("cluster_gossip-*.tar.gz")]
    done = subprocess.run(command, cwd=folder, env={"PATH": str(folder)}, capture_output=True)
    if not done.returncode or b"cargo was not found" not in done.stderr:
        raise SystemExit(f"pip does not miss cargo: {done.stderr.decode()}")


@way("*.whl", "zig")
def python_platforms(folder: Path) -> None:
    """pip chooses the wheel of each platform. This machine has no Python to run the others."""
    pip = [PYTHON, "-m", "pip", "install", "--no-index", "--only-binary=:all:"]
    for platform in PLATFORMS:
        if not any(DIST.glob(f"*-{platform.wheel}.whl")):
            continue
        to, tag = folder / platform.name, platform.wheel.split(".")[-1]
        run(*pip, "--find-links", DIST, "--platform", tag, "--target", to, "cluster-gossip")
        run("cmp", platform.command, to / "bin" / platform.command.name)
        library = to / "cluster_gossip" / "_native" / platform.shared
        if wrong := check_library(library, platform):
            raise SystemExit(f"{library}: {'; '.join(wrong)}")


# ---- Go


@way(f"{GO_ZIP}:_linux_amd64.a", "go")
def go(folder: Path) -> Command:
    return go_program(folder)


@way(f"{GO_ZIP}:_linux_amd64.a", "go")
def go_static(folder: Path) -> Command:
    return go_program(folder, "-ldflags=-extldflags -static")


@way(f"{GO_ZIP}:_linux_arm64.a", "go zig qemu")
def go_aarch64(folder: Path) -> Command:
    program = go_program(folder, GOARCH="arm64", CC=f"{ZIG} aarch64-linux-gnu.2.17")
    return [*EMULATOR, *program]


@way(f"{GO_ZIP}:_musl.a", "go zig")
def go_musl(folder: Path) -> Command:
    return go_program(folder, "-tags=musl", CC=f"{ZIG} x86_64-linux-musl")


@way(f"{GO_ZIP}:_windows_amd64.a", "go wine")
def go_windows(folder: Path) -> Command:
    program = go_program(folder, GOOS="windows", CC="x86_64-w64-mingw32-gcc")
    return [*wine(), *program]


def go_program(folder: Path, *flags: str, **environment: str) -> Command:
    """Builds in a module of its own. The package must not need pkg-config."""
    settings = {
        "GOPROXY": f"file://{DIST}/go,off",
        "GOSUMDB": "off",
        "GOTOOLCHAIN": "local",
        "GOFLAGS": "-modcacherw -buildvcs=false",
        "GOMODCACHE": str(folder / "cache"),
        "CGO_ENABLED": "1",
        "PKG_CONFIG": "false",
    }
    shutil.copy(PROGRAMS / "member.go", folder)
    run("go", "mod", "init", "member", cwd=folder, **settings)
    run("go", "get", f"{GO_MODULE}@v{VERSION}", cwd=folder, **settings)
    settings.update(environment)
    run("go", "build", "-o", "program.exe", *flags, cwd=folder, **settings)
    return [str(folder / "program.exe")]


# ---- C# and Rust


@way("*.nupkg", "dotnet")
def csharp(folder: Path) -> Command:
    return dotnet_program(folder, "Member.cs", "ClusterGossip.Protobuf", "Microsoft.NET.Sdk")


@way("*.SignalR.*.nupkg", "dotnet")
def csharp_signalr(_: Path) -> None:
    with tempfile.TemporaryDirectory(prefix="dist-test-") as outside:
        package, sdk = "ClusterGossip.SignalR", "Microsoft.NET.Sdk.Web"
        run(*dotnet_program(Path(outside), "SignalR.cs", package, sdk), cwd=Path(outside))


def dotnet_program(folder: Path, source: str, package: str, sdk: str) -> Command:
    """The packages come from dist/, and the folder for packages is a new one."""
    shutil.copy(PROGRAMS / source, folder)
    # Where dist.py has made Google.Protobuf, NuGet is out of reach.
    others = f'<clear /><add key="others" value="{LOCAL}" />' if LOCAL.exists() else ""
    (folder / "nuget.config").write_text(f"""
        <configuration>
          <packageSources>{others}<add key="dist" value="{DIST}" /></packageSources>
        </configuration>
    """)
    version = output(DOTNET, "--version").split(".")[0]
    (folder / "member.csproj").write_text(f"""
        <Project Sdk="{sdk}">
          <PropertyGroup>
            <OutputType>Exe</OutputType><TargetFramework>net{version}.0</TargetFramework>
          </PropertyGroup>
          <ItemGroup>
            <PackageReference Include="{package}" Version="{VERSION}" />
          </ItemGroup>
        </Project>
    """)
    settings = {**ENVIRONMENT, "NUGET_PACKAGES": str(folder / "packages")}
    run(DOTNET, "build", "--output", folder / "out", cwd=folder, **settings)
    return [str(DOTNET), str(folder / "out" / "member.dll")]


@way("*.crate")
def rust(folder: Path) -> Command:
    """The crate as cargo unpacks it from a registry, in a project of its own."""
    shutil.unpack_archive(DIST / f"cluster-gossip-{VERSION}.crate", folder, "gztar")
    shutil.copy(ROOT / "Cargo.lock", folder)
    shutil.copy(PROGRAMS / "member.rs", folder)
    (folder / "Cargo.toml").write_text(f"""
        package = {{ name = "member", version = "0.0.0", edition = "2024" }}
        bin = [{{ name = "member", path = "member.rs" }}]
        workspace = {{}}
        dependencies.cluster-gossip = "{VERSION}"
        patch.crates-io.cluster-gossip = {{ path = "{NAME}" }}
    """)
    run("cargo", "build", "--quiet", "--target-dir", folder / "target", cwd=folder)
    return [str(folder / "target" / "debug" / "member")]


# ---- the cluster


def run_cluster(commands: dict[str, Command], looks: dict[str, Command]) -> list[str]:
    """Runs all programs as one cluster. Returns what is wrong."""

    def give_up(*_: object) -> None:
        raise TimeoutError(f"not done after {PATIENCE_SECONDS} s")

    signal.signal(signal.SIGALRM, give_up)
    signal.alarm(PATIENCE_SECONDS)
    environment = {key: value for key, value in os.environ.items() if "GOSSIP" not in key}
    processes: dict[str, subprocess.Popen] = {}
    wrong, seeds, waiting = [], "", ""
    try:
        for name, command in commands.items():
            process = subprocess.Popen(
                [*command, name, str(len(commands)), seeds],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                encoding="utf-8",
                env=environment,
            )
            processes[name] = process
            waiting = name
            line = process.stdout.readline().split()
            if line[:1] != ["at"]:
                wrong.append(f"{name} does not start: {line}")
                return wrong
            seeds = seeds or line[1]
        for name, process in processes.items():
            waiting = name
            seen = process.stdout.readline().split()
            if seen[:1] != ["sees"] or sorted(seen[1:]) != sorted(commands):
                wrong.append(f"{name} {' '.join(seen)}")
        for name, command in looks.items():
            waiting = f"the command of {name}"
            look = [*command, "--address", seeds, "get", "name", "--json"]
            done = subprocess.run(look, stdout=subprocess.PIPE, encoding="utf-8", env=environment)
            entries = [] if done.returncode else json.loads(done.stdout)
            if sorted(entry["value"] for entry in entries) != sorted(commands):
                wrong.append(f"{waiting} ends with status {done.returncode}: {done.stdout}")
        for process in processes.values():
            process.stdin.close()
        for name, process in processes.items():
            waiting = name
            if status := process.wait():
                wrong.append(f"{name} ends with status {status}")
    except TimeoutError as error:
        wrong.append(f"{error}; the driver waits for {waiting}")
    finally:
        signal.alarm(0)
        for process in processes.values():
            process.kill()
            process.wait()
    return wrong


def is_made(package: str) -> bool:
    """Whether dist/ has the package. After a colon comes the end of a name in that archive."""
    pattern, _, inside = package.partition(":")
    return not pattern or any(
        not inside or any(name.endswith(inside) for name in zipfile.ZipFile(path).namelist())
        for path in DIST.glob(pattern)
    )


def try_way(name: str, outside: Path) -> Command | None:
    """Installs, and runs two processes of the program. Returns its command."""
    # In the checkout, cargo, git and Node.js would find this repository above the folder.
    is_inside = WAYS[name].package not in ("", "*.tgz")
    folder = (WORK / "test" if is_inside else outside) / name
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    command = WAYS[name].install(folder)
    looks = {name: LOOKS[name]} if name in LOOKS else {}
    if command and (wrong := run_cluster({"first": command, "second": command}, looks)):
        raise SystemExit("; ".join(wrong))
    return command


def expand(word: str) -> list[str]:
    """`packages` and `sources` name all ways of that kind. TEST_SHARD=2/3 keeps every third."""
    if word not in ("packages", "sources"):
        return [word]
    names = [name for name, way in WAYS.items() if bool(way.package) == (word == "packages")]
    number, count = map(int, os.environ.get("TEST_SHARD", "1/1").split("/"))
    return names[number - 1 :: count]


def main(arguments: list[str]) -> int:
    names = [name for word in arguments if word != "--needs" for name in expand(word)]
    if unknown := set(names) - set(WAYS):
        print(f"there is no way {', '.join(unknown)}, only {', '.join(WAYS)}", file=sys.stderr)
        return 2
    chosen = [name for name in names or WAYS if is_made(WAYS[name].package)]
    skipped = [name for name in names or WAYS if name not in chosen]
    if names and skipped:
        print(f"dist/ has no package for {', '.join(skipped)}: run make dist", file=sys.stderr)
        return 2
    if "--needs" in arguments:
        print(*(WAYS[name].needs for name in chosen))
        return 0
    # The variables of the make that runs this must not reach those that the ways run.
    for variable in ("CLUSTER_GOSSIP_LIBRARY", "LD_LIBRARY_PATH", "MAKEFLAGS"):
        os.environ.pop(variable, None)
    commands, failed = {}, []
    with tempfile.TemporaryDirectory(prefix="dist-test-") as outside:
        for name in chosen:
            print(f"--- {name}", flush=True)
            start = time.monotonic()
            try:
                if command := try_way(name, Path(outside)):
                    commands[name] = command
            except (OSError, SystemExit) as error:
                failed.append(f"{name}: {error}")
                print(f"FAILED: {failed[-1]}")
            print(f"--- {name} took {time.monotonic() - start:.0f} s", flush=True)
        print(f"--- one cluster of {' '.join(commands)}", flush=True)
        looks = {name: command for name, command in LOOKS.items() if name in commands}
        wrong = run_cluster(commands, looks) if commands else []
    if skipped:
        print(f"skipped, because dist/ has no package for them: {' '.join(skipped)}")
    for text in [*failed, *wrong]:
        print(f"FAILED: {text}")
    # Each way is a test, and so is the cluster.
    count, failures = len(chosen) + bool(commands), len(failed) + bool(wrong)
    print(f"{count - failures} passed, {failures} failed, {len(skipped)} skipped")
    return 1 if failed or wrong else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
