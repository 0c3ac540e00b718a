"""Runs each binding's own tests on the target, and its peer in a cluster with host members."""

from __future__ import annotations

import re
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest
from driver import Peer, play

from target import (
    DOTNET,
    IS_WINE,
    PYTHON,
    ROOT,
    build_c,
    build_csharp,
    build_go,
    command,
    environment,
    run,
)

PEERS = ROOT / "tests/conformance/peers"


def excluded(suite: str) -> list[str]:
    lines = Path(__file__).with_name("excluded.txt").read_text().splitlines()
    return [line.split()[1] for line in lines if line.startswith(suite + " ")]


def check_totals(output: str) -> None:
    totals = re.findall(r"^[1-9]\d* passed.*", output, re.MULTILINE)
    assert totals, output
    print(totals[-1])


C_TESTS = {file.name for file in ROOT.glob("tests/c/*.c") if b"check_end()" in file.read_bytes()}


@pytest.mark.parametrize("name", sorted(C_TESTS - set(excluded("c"))))
def test_c(name: str) -> None:
    check_totals(run(build_c(ROOT / "tests/c" / name)))


def test_python() -> None:
    options = [
        f"--{'deselect' if '::' in name else 'ignore'}=tests/{name}" for name in excluded("python")
    ]
    options += ["-q", "--tb=short", "-p", "no:cacheprovider", "-m", "not slow"]
    check_totals(run(PYTHON, "-m", "pytest", *options, cwd=ROOT / "bindings/python"))


def test_go() -> None:
    folder = ROOT / "bindings/go"
    skip = f"-test.skip=^({'|'.join(excluded('go'))})$"
    output = run(build_go("tests", folder, "test", "-c"), "-test.v", skip, cwd=folder)
    results = re.findall(r"^--- (\w+)", output, re.MULTILINE)
    check_totals(f"{results.count('PASS')} passed, {results.count('SKIP')} skipped")


def test_csharp() -> None:
    program = build_csharp("ClusterGossip.Tests.exe", ROOT / "bindings/csharp/tests")
    names = excluded("csharp")
    if IS_WINE:
        # DispatchProxy needs dynamic code, which build_csharp turns off under Wine.
        names.append("AwaitedHandlerTests.WrapperOfSharedValues")
    check_totals(run(DOTNET, program, *(f"-{name}" for name in names)))


COMMANDS: dict[str, Callable[[], list[str]]] = {
    "c": lambda: command(build_c(PEERS / "peer.c")),
    "python": lambda: command(PYTHON, PEERS / "peer.py"),
    "go": lambda: command(build_go("peer", PEERS / "go", "build")),
    "csharp": lambda: command(DOTNET, build_csharp("peer.exe", PEERS / "csharp")),
}


@pytest.mark.parametrize("language", COMMANDS)
def test_scenario_with_host_members(language: str) -> None:
    options = {"env": environment(), "stderr": subprocess.STDOUT}
    python = [sys.executable, "-X", "utf8", PEERS / "peer.py"]
    with Peer(language, COMMANDS[language](), **options) as guest, Peer("host", python) as host:
        play(guest, host)
