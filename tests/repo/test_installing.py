"""What installing says and chooses, without a build. `make dist-test` installs for real."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]


def run(*command: str | Path, **variables: str) -> tuple[int, str]:
    own = ("CLUSTER_GOSSIP_LIBRARY", "PLATFORMS", "SUDO_USER", "MAKEFLAGS")
    inherited = {name: text for name, text in os.environ.items() if name not in own}
    done = subprocess.run(
        command,
        cwd=ROOT,
        env={**inherited, **variables},
        capture_output=True,
        encoding="utf-8",
        check=False,
    )
    return done.returncode, " ".join((done.stdout + done.stderr).split())


def builder(name: str, folder: Path) -> list[str | Path]:
    commands: dict[str, list[str | Path]] = {
        "pip": [sys.executable, "-m", "hatchling", "build", "-t", "wheel", "-d", folder],
        "make": ["make", "install", f"BUILT={folder}", f"PREFIX={folder}"],
        "cmake": ["cmake", "-S", ROOT, "-B", folder / "build"],
    }
    return commands[name]


@pytest.mark.parametrize("name", ["pip", "make", "cmake"])
def test_old_rust_is_named(name: str, tmp_path: Path) -> None:
    cargo = tmp_path / "cargo"
    cargo.write_text('#!/bin/sh\n[ "$1" = --version ] && echo "cargo 1.9.0"\n')
    cargo.chmod(0o755)
    status, said = run(*builder(name, tmp_path), PATH=f"{tmp_path}:{os.environ['PATH']}")
    assert status != 0
    assert "or later, and" in said and "is 1.9" in said and "rustup update" in said


@pytest.mark.parametrize(
    ("name", "user", "advice"),
    [("pip", "", "rustup.rs"), ("make", "", "rustup.rs"), ("make", "ann", "without sudo first")],
)
def test_missing_cargo_is_named(name: str, user: str, advice: str, tmp_path: Path) -> None:
    for program in ("make", "sed", "dirname"):
        (tmp_path / program).symlink_to(str(shutil.which(program)))
    empty = str(tmp_path)
    status, said = run(*builder(name, tmp_path), PATH=empty, CARGO_TARGET_DIR=empty, SUDO_USER=user)
    assert status != 0
    assert "cargo was not found" in said and advice in said


def test_both_python_projects_describe_one_package() -> None:
    package, _, _tools = (ROOT / "pyproject.toml").read_text().partition("\n# Development tools")
    at_root = package.split("\n", 1)[1]
    binding = (ROOT / "bindings/python/pyproject.toml").read_text()
    assert binding.startswith(at_root.replace("bindings/python/", ""))


@pytest.mark.parametrize(
    ("part", "needs"),
    [
        ("python", "x86_64-pc-windows-gnu zig"),
        ("dotnet", "x86_64-pc-windows-gnu zig dotnet"),
        ("rust", ""),
    ],
)
def test_a_part_needs_only_its_tools(part: str, needs: str) -> None:
    command = (sys.executable, "packaging/dist.py", "--needs", part)
    assert run(*command, PLATFORMS="windows-x86_64") == (0, needs)


def test_a_part_is_for_one_platform_by_default() -> None:
    status, needs = run(sys.executable, "packaging/dist.py", "--needs", "python")
    targets = [need for need in needs.split() if need not in ("zig", "llvm-tools")]
    assert (status, len(targets)) == (0, 1)
    assert needs.startswith(os.uname().machine)


@pytest.mark.parametrize(
    ("python", "target", "tag"),
    [("14.5-arm64", "", "11_0_arm64"), ("10.9-universal2", "14.5", "14_0_x86_64")],
)
def test_macos_wheel_tag_is_valid(python: str, target: str, tag: str) -> None:
    code = (
        "import hatch_build, os, types; os.uname = lambda: types.SimpleNamespace(machine='x86_64');"
        "print(hatch_build.local_tag())"
    )
    variables = {"_PYTHON_HOST_PLATFORM": f"macosx-{python}", "MACOSX_DEPLOYMENT_TARGET": target}
    result = run(sys.executable, "-c", code, PYTHONPATH="bindings/python", **variables)
    assert result == (0, f"macosx_{tag}")


def test_make_install_uses_the_file_names_of_macos(tmp_path: Path) -> None:
    uname, lib = tmp_path / "uname", tmp_path / "prefix/lib"
    uname.write_text('#!/bin/sh\n[ "$1" = -m ] && echo arm64 || echo Darwin\n')
    uname.chmod(0o755)
    for name in ("libcluster_gossip.dylib", "libcluster_gossip.a", "cluster-gossip"):
        (tmp_path / name).write_text(name)
    command = ("make", "install", f"BUILT={tmp_path}", f"PREFIX={lib.parent}")
    status, said = run(*command, PATH=f"{tmp_path}:{os.environ['PATH']}", STRIP="true")
    assert status == 0, said
    assert (lib / "libcluster_gossip.1.dylib").read_text() == "libcluster_gossip.dylib"
    assert (lib / "libcluster_gossip_darwin_arm64.a").read_text() == "libcluster_gossip.a"
    flags = (lib / "pkgconfig/cluster_gossip.pc").read_text()
    assert "-rpath" in flags and "-lrt" not in flags
