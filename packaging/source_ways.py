"""The ways of docs/install.md that begin with a clone or a git URL. They install the last commit.

They share one folder for cargo, so that the dependencies are compiled once.
"""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path

from go_module import PATH as GO_MODULE
from platforms import ROOT, WORK, output, run
from ways import LOOKS, PROGRAMS, QUICK_BUILD, Command, way

SHARED = WORK / "quick"


def git_url(folder: Path) -> str:
    """Returns the URL of a repository whose default branch has the last commit."""
    repository = folder / "cluster-gossip.git"
    if not repository.exists():
        run("git", "clone", "--quiet", "--bare", ROOT, repository)
    return repository.as_uri()


def clone(folder: Path) -> Path:
    run("git", "clone", "--quiet", git_url(folder), folder / "clone")
    return folder / "clone"


def shared_build() -> dict[str, str]:
    """Returns cargo's variables. Removes what an earlier way has made, which could hide a fault."""
    SHARED.mkdir(parents=True, exist_ok=True)
    for made in SHARED.glob("release/*cluster[-_]gossip*"):
        made.unlink()
    return {**QUICK_BUILD, "CARGO_TARGET_DIR": str(SHARED)}


# ---- Python


def environment(folder: Path) -> Path:
    """Makes a virtual environment, and returns its folder for programs."""
    run("python3", "-m", "venv", folder / "venv")
    return folder / "venv" / "bin"


def pip(name: str, folder: Path, *what: str, cwd: Path | None = None) -> Command:
    programs = environment(folder)
    run(programs / "pip", "install", "--no-cache-dir", *what, cwd=cwd or folder, **shared_build())
    LOOKS[name] = [str(programs / "cluster-gossip")]
    return [str(programs / "python"), str(PROGRAMS / "member.py")]


@way()
def pip_git(folder: Path) -> Command:
    return pip("pip-git", folder, f"git+{git_url(folder)}")


@way()
def pip_clone(folder: Path) -> Command:
    member = pip("pip-clone", folder, ".", cwd=clone(folder))
    shutil.rmtree(folder / "clone")
    return member


@way()
def pip_subdirectory(folder: Path) -> Command:
    return pip("pip-subdirectory", folder, f"git+{git_url(folder)}#subdirectory=bindings/python")


@way()
def pip_editable(folder: Path) -> Command:
    return pip("pip-editable", folder, "-e", ".", cwd=clone(folder))


def tool(name: str, folder: Path, *command: str, **variables: str) -> Command:
    """Installs with an installer of commands, which keeps its environments in `tools`."""
    programs = environment(folder)
    run(programs / "pip", "install", "--quiet", name)
    source = f"git+{git_url(folder)}"
    run(programs / name, *command, source, cwd=folder, **variables, **shared_build())
    LOOKS[name] = [str(folder / "bin" / "cluster-gossip")]
    (python,) = folder.glob("tools/**/cluster-gossip/bin/python")
    return [str(python), str(PROGRAMS / "member.py")]


@way()
def pipx(folder: Path) -> Command:
    return tool(
        *("pipx", folder, "install"),
        PIPX_HOME=str(folder / "tools"),
        PIPX_BIN_DIR=str(folder / "bin"),
        PIPX_MAN_DIR=str(folder / "man"),
    )


@way()
def uv(folder: Path) -> Command:
    return tool(
        *("uv", folder, "tool", "install"),
        UV_TOOL_DIR=str(folder / "tools"),
        UV_TOOL_BIN_DIR=str(folder / "bin"),
        UV_CACHE_DIR=str(folder / "cache"),
        UV_PYTHON_DOWNLOADS="never",
    )


# ---- Rust


@way()
def cargo_add(folder: Path) -> Command:
    project = folder / "member"
    run("cargo", "new", "--vcs=none", project, cwd=folder)
    shutil.copy(PROGRAMS / "member.rs", project / "src" / "main.rs")
    run("cargo", "add", "--git", git_url(folder), "cluster-gossip", cwd=project)
    run("cargo", "build", "--release", cwd=project, **shared_build())
    return [str(shutil.copy(SHARED / "release" / "member", folder / "program"))]


@way()
def cargo_install(folder: Path) -> Command | None:
    """The command reads what two members of the Rust program share."""
    install = ["cargo", "install", "--locked", "--root", str(folder), "--git", git_url(folder)]
    must_fail_with(f"{git_url(folder)} cluster-gossip-cli`", install, folder, shared_build())
    run(*install, "cluster-gossip-cli", cwd=folder, **shared_build())
    LOOKS["cargo-install"] = [str(folder / "bin" / "cluster-gossip")]
    return cargo_add(folder)


def must_fail_with(advice: str, command: Command, folder: Path, variables: dict[str, str]) -> None:
    done = subprocess.run(
        command,
        cwd=folder,
        env={**os.environ, **variables},
        capture_output=True,
        encoding="utf-8",
        check=False,
    )
    print(done.stderr)
    if not done.returncode or advice not in done.stderr:
        raise SystemExit(f"{' '.join(command)} does not fail with the advice {advice}")


# ---- C and C++


@way(needs="cmake")
def cmake_fetch(folder: Path) -> Command:
    """The installed program runs without the build tree, and after its prefix has moved."""
    (folder / "CMakeLists.txt").write_text(f"""
        cmake_minimum_required(VERSION 4.4)
        project(member CXX)
        set(CMAKE_CXX_STANDARD 23)
        include(FetchContent)
        FetchContent_Declare(cluster_gossip GIT_REPOSITORY "{git_url(folder)}" GIT_TAG HEAD)
        FetchContent_MakeAvailable(cluster_gossip)
        add_executable(member "{PROGRAMS}/member.cpp")
        target_link_libraries(member PRIVATE cluster_gossip::cluster_gossip)
        install(TARGETS member)
    """)
    build = folder / "build"
    run("cmake", "-S", folder, "-B", build)
    (build / "_deps" / "cluster_gossip-build" / "cargo").symlink_to(SHARED)
    run("cmake", "--build", build, cwd=folder, **shared_build())
    run("cmake", "--install", build, "--prefix", folder / "prefix")
    shutil.rmtree(build)
    return [str((folder / "prefix").rename(folder / "moved") / "bin" / "member")]


def make_install_in(folder: Path) -> Path:
    """Installs from a new clone, which it returns, into the folder `prefix`."""
    tree = clone(folder)
    (tree / "target").symlink_to(SHARED)
    run("make", "install", f"PREFIX={folder}/prefix", cwd=tree, **shared_build())
    return tree


@way()
def make_install(folder: Path) -> Command:
    """Installs again as a packager does, below DESTDIR and without cargo. The program is static."""
    tree, stage = make_install_in(folder), folder / "stage"
    paths = [path for path in os.get_exec_path() if not Path(path, "cargo").exists()]
    run("make", "install", f"DESTDIR={stage}", cwd=tree, PATH=os.pathsep.join(paths))
    LOOKS["make-install"] = [str(stage / "usr/local/bin/cluster-gossip")]
    flags = output(
        *("pkg-config", "--static", "--cflags", "--libs", "cluster_gossip"),
        PKG_CONFIG_PATH=str(folder / "prefix/lib/pkgconfig"),
    )
    run("cc", "-static", PROGRAMS / "member.c", "-o", folder / "member", *flags.split())
    return [str(folder / "member")]


# ---- Go


def go_from_git(folder: Path, *flags: str) -> Command:
    variables = {
        "GOPRIVATE": GO_MODULE,
        "GOPROXY": "direct",
        "GOSUMDB": "off",
        "GOTOOLCHAIN": "local",
        "GOFLAGS": "-modcacherw -buildvcs=false",
        "GOMODCACHE": str(folder / "cache"),
        "CGO_ENABLED": "1",
        "PKG_CONFIG": "false",
        "GIT_ALLOW_PROTOCOL": "file",
        "GIT_CONFIG_COUNT": "1",
        "GIT_CONFIG_KEY_0": f"url.{git_url(folder)}.insteadOf",
        "GIT_CONFIG_VALUE_0": "https://" + GO_MODULE.removesuffix("/bindings/go"),
    }
    project = folder / "member"
    project.mkdir()
    shutil.copy(PROGRAMS / "member.go", project)
    commit = output("git", "--git-dir", folder / "cluster-gossip.git", "rev-parse", "HEAD").strip()
    run("go", "mod", "init", "member", cwd=project, **variables)
    run("go", "get", f"{GO_MODULE}@{commit}", cwd=project, **variables)
    build = ["go", "build", *flags]
    if not Path("/usr/local/include/cluster_gossip.h").exists():
        must_fail_with("sudo make install", build, project, variables)
    make_install_in(folder)
    variables.update(CPATH=f"{folder}/prefix/include", LIBRARY_PATH=f"{folder}/prefix/lib")
    run(*build, cwd=project, **variables)
    shutil.rmtree(folder / "prefix")
    return [str(project / "member")]


@way(needs="go")
def go_git(folder: Path) -> Command:
    return go_from_git(folder)


@way(needs="go")
def go_git_static(folder: Path) -> Command:
    member = go_from_git(folder, "-ldflags=-extldflags -static")
    if "NEEDED" in output("readelf", "--dynamic", *member):
        raise SystemExit("the program needs shared libraries")
    return member
