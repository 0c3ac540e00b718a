"""Peers without a binding, whose FFI reads the header, pass the scenario with the C peer."""

import os
import shutil
import subprocess
import sys

import pytest

from driver import HERE, Peer, play
from support.checkout import ROOT

HOSTS = HERE / "generic_ffi"
BUILD = ROOT / "build" / "generic_ffi"


def play_with_c(language, command, **options):
    """Plays the scenario twice, so that each side reads what the other writes."""
    with Peer(language, command, **options) as host, Peer("C") as native:
        play(host, native)
        play(native, host)


def test_cffi():
    play_with_c("cffi", [sys.executable, HOSTS / "peer_cffi.py"])


@pytest.fixture
def koffi():
    """Installs koffi as package-lock.json pins it, and writes the header for it."""
    BUILD.mkdir(parents=True, exist_ok=True)
    lock, installed = HOSTS / "package-lock.json", BUILD / "installed-lock.json"
    if not installed.exists() or installed.read_bytes() != lock.read_bytes():
        shutil.copy(HOSTS / "package.json", BUILD)
        shutil.copy(lock, BUILD)
        # Its install script would compile koffi, although the package contains the binary.
        options = ["--ignore-scripts", "--no-audit", "--no-fund", "--cache", BUILD / "npm-cache"]
        subprocess.run(["npm", "ci", *options], cwd=BUILD, check=True)
        shutil.copy(lock, installed)
    subprocess.run([sys.executable, HOSTS / "header.py", BUILD / "header.json"], check=True)


def test_node_js(koffi):
    paths = {
        "GENERIC_FFI_HEADER": str(BUILD / "header.json"),
        "NODE_PATH": str(BUILD / "node_modules"),
    }
    play_with_c("Node.js", ["node", HOSTS / "peer_node.js"], env={**os.environ, **paths})
