"""tools/setup.sh installs a tool once, and says what to do if it cannot."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest
from suites import table
from suites.plan import tools_of, with_needed
from suites.table import Level
from toolchain import catalog, sources
from toolchain.sources import Script, System, UnavailableError

ROOT = Path(__file__).resolve().parents[2]


@pytest.mark.parametrize(
    "apt, advice",
    [("/usr/bin/apt-get", "run as root: apt-get install .* cmake"), (None, "Debian's cmake")],
)
def test_user_without_root_or_apt_is_told_the_package(monkeypatch, apt, advice):
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    monkeypatch.setattr(shutil, "which", lambda _: apt)
    with pytest.raises(UnavailableError, match=advice):
        System("cmake", "false").install()


def test_local_tool_counts_only_when_complete_and_current(tmp_path, monkeypatch):
    monkeypatch.setattr(sources, "BUILD", tmp_path)
    tool = Script("tool", f"mkdir {tmp_path}/tool; test -e {tmp_path}/online")
    with pytest.raises(UnavailableError):
        tool.install()
    assert tool.version() is None
    (tmp_path / "online").touch()
    tool.install()
    assert tool.version()
    assert Script("tool", "another recipe").version() is None


def test_every_group_names_existing_tools():
    assert all(map(catalog.tool, catalog.expand([*catalog.GROUPS, *catalog.REQUIRES])))


@pytest.mark.parametrize(
    "suite, tools",
    [
        ("protocol", []),
        ("python", ["pytest", "binutils"]),
        ("node", ["nodejs", "npm-packages"]),
        ("monitoring", ["pytest", "promtool", "alertmanager", "namespaces"]),
    ],
)
def test_suite_needs_only_its_own_tools(suite, tools):
    assert tools_of(with_needed([suite], table.steps(Level.FAST))) == tools


def test_unknown_tool_is_named():
    command = [ROOT / "tools/setup.sh", "pytest", "nonesuch"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 2 and "unknown tool 'nonesuch'" in done.stderr
