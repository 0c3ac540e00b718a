"""The places that tools come from: the system, PyPI, conda-forge, npm and installation scripts."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import time
from abc import ABC, abstractmethod
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BUILD = ROOT / "build"
SHOWN_LINES = 20
APT_LOCK_SECONDS = 1800
# Consecutive installations share one download of the package lists.
APT_LISTS_SECONDS = 3600


class UnavailableError(Exception):
    """A tool cannot be installed. The last line of the message says what to do about it."""


def run(*command: str | Path, **variables: str) -> subprocess.CompletedProcess[str]:
    # Debian installs the network tools outside the PATH of ordinary users.
    path = f"{os.environ['PATH']}:/usr/sbin:/sbin"
    return subprocess.run(
        command,
        cwd=ROOT,
        env={**os.environ, "PATH": path, **variables},
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        errors="replace",
        check=False,
    )


def output(script: str) -> str | None:
    """The output of a shell script, or None if the script fails."""
    done = run("bash", "-o", "pipefail", "-c", script)
    return None if done.returncode else done.stdout.strip()


def check(done: subprocess.CompletedProcess[str], problem: str) -> None:
    if done.returncode:
        raise UnavailableError("\n".join([*done.stdout.splitlines()[-SHOWN_LINES:], problem]))


def apt_get(*arguments: str) -> subprocess.CompletedProcess[str]:
    """Waits while another program holds a lock. apt's own option covers only the lock of dpkg."""
    deadline = time.monotonic() + APT_LOCK_SECONDS
    while True:
        done = run("apt-get", *arguments, LC_ALL="C", DEBIAN_FRONTEND="noninteractive")
        if "Could not get lock" not in done.stdout or time.monotonic() > deadline:
            return done
        print("setup: waiting for another program that uses apt", flush=True)
        time.sleep(10)


def apt_install(packages: str) -> None:
    if not shutil.which("apt-get"):
        raise UnavailableError(f"install this system's equivalent of Debian's {packages}")
    if os.geteuid():
        raise UnavailableError(f"run as root: apt-get install --no-install-recommends {packages}")
    updated = BUILD / "apt-updated"
    if not updated.exists() or updated.stat().st_mtime < time.time() - APT_LISTS_SECONDS:
        check(apt_get("update"), "apt-get could not update its package lists")
        updated.touch()
    done = apt_get("install", "-y", "--no-install-recommends", *packages.split())
    check(done, f"apt-get could not install {packages}")


def conda_forge(script: str, *arguments: str | Path) -> None:
    """Runs a script of tools/setup that installs packages from conda-forge."""
    installer = Venv("conda-setup", "tools/setup/requirements-conda.txt")
    if installer.version() is None:
        installer.install()
    command = (installer.path / "bin/python", f"tools/setup/{script}", *arguments)
    # py-rattler crashes occasionally. Its downloads stay in the cache for the next attempt.
    for _ in range(3):
        done = run(*command, RATTLER_CACHE_DIR=str(installer.path / "cache"))
        if not done.returncode:
            return
    check(done, "the installation from conda-forge failed")


class Tool(ABC):
    @abstractmethod
    def version(self) -> str | None:
        """A text that changes when the tool does, or None if the tool must be installed."""

    @abstractmethod
    def install(self) -> None:
        """Raises UnavailableError if this machine or user cannot get the tool."""


@dataclass(frozen=True)
class System(Tool):
    """Installed with the system's package manager, which we do only as root on Debian."""

    packages: str
    # Prints the version, and fails if the tool is missing or too old.
    probe: str
    # What to do if the probe fails although the packages are installed, or there are none.
    remedy: str = ""

    def version(self) -> str | None:
        return output(self.probe)

    def install(self) -> None:
        try:
            if self.packages:
                apt_install(self.packages)
        except UnavailableError as error:
            if not self.remedy:
                raise
            raise UnavailableError(f"{error}; if that is installed, {self.remedy}") from None
        if self.version() is None:
            raise UnavailableError(self.remedy or f"this check fails: {self.probe}")


@dataclass(frozen=True)
class Local(Tool):
    """Installed into a directory of build/, which needs no privileges."""

    directory: str

    @property
    def path(self) -> Path:
        return BUILD / self.directory

    @abstractmethod
    def recipe(self) -> str:
        """Everything that the installation depends on. A change repeats the installation."""

    @abstractmethod
    def populate(self) -> None: ...

    def version(self) -> str | None:
        stamp = self.path / ".stamp"
        if not stamp.exists() or stamp.read_text("utf-8") != self.recipe():
            return None
        # A recipe can allow several versions, so each installation counts as a new version.
        return f"installed at {stamp.stat().st_mtime_ns}"

    def install(self) -> None:
        shutil.rmtree(self.path, ignore_errors=True)
        self.populate()
        # Written last, so that an interrupted installation starts again.
        (self.path / ".stamp").write_text(self.recipe(), "utf-8")


@dataclass(frozen=True)
class Venv(Local):
    requirements: str

    def recipe(self) -> str:
        # A virtual environment contains absolute paths.
        interpreter = f"{self.path} {Path(sys.base_prefix).resolve()} {sys.version}"
        return f"{interpreter}\n{(ROOT / self.requirements).read_text('utf-8')}"

    def populate(self) -> None:
        check(run(sys.executable, "-m", "venv", self.path), "python3 -m venv failed")
        # Python compiles the few modules that are imported, which is faster than compiling all.
        options = ("--disable-pip-version-check", "--no-cache-dir", "--no-compile")
        done = run(self.path / "bin/pip", "install", *options, "-r", self.requirements)
        check(done, f"pip could not install {self.requirements}")


@dataclass(frozen=True)
class Conda(Local):
    # The options and packages of tools/setup/conda_install.py, separated by semicolons.
    packages: str

    def recipe(self) -> str:
        return self.packages

    def populate(self) -> None:
        conda_forge("conda_install.py", self.path, *self.packages.split("; "))


@dataclass(frozen=True)
class Script(Local):
    command: str

    def recipe(self) -> str:
        is_file = self.command.endswith(".sh")
        return (ROOT / self.command).read_text("utf-8") if is_file else self.command

    def populate(self) -> None:
        check(run("bash", "-ec", self.command), f"this command failed: {self.command}")


@dataclass(frozen=True)
class Npm(Local):
    """The packages of a lock file. `directory` is the directory of the lock file."""

    @property
    def path(self) -> Path:
        return ROOT / self.directory / "node_modules"

    def recipe(self) -> str:
        return (self.path.parent / "package-lock.json").read_text("utf-8")

    def populate(self) -> None:
        # The root package's script would build the library.
        options = "--include=dev --ignore-scripts --no-audit --no-fund"
        done = run(
            *("sh", "-c", f"npm ci --prefix {self.directory} {options}"),
            PATH=f"{BUILD / 'node/bin'}:{os.environ['PATH']}",
        )
        check(done, f"npm could not install the packages of {self.directory}/package.json")


@dataclass(frozen=True)
class SystemOr(Tool):
    """The system's own copy if it passes the probe, and otherwise a local installation."""

    probe: str
    local: Local

    def version(self) -> str | None:
        return self.local.version() or output(self.probe)

    def install(self) -> None:
        self.local.install()
