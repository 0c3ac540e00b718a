"""What the tests of `make dist-test` share: their register, and how they build from source."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

from platforms import ROOT

PROGRAMS = ROOT / "packaging" / "test"
# Building from source shall show that nothing is missing, not give a fast library.
QUICK_BUILD = {
    "CARGO_PROFILE_RELEASE_LTO": "off",
    "CARGO_PROFILE_RELEASE_OPT_LEVEL": "0",
    "CARGO_PROFILE_RELEASE_DEBUG": "0",
}

Command = list[str]
# Gets an empty folder and installs. Returns the command that runs a member, if it builds one.
Install = Callable[[Path], Command | None]


class Way(NamedTuple):
    install: Install
    # The pattern of the file in dist/ that it installs. Empty if it installs from the repository.
    package: str
    # Words for tools/setup.sh.
    needs: str


WAYS: dict[str, Way] = {}
# Installed commands `cluster-gossip`, by the name of their way.
LOOKS: dict[str, Command] = {}


def way(package: str = "", needs: str = "") -> Callable[[Install], Install]:
    """Registers a test under the name of its function."""

    def register(install: Install) -> Install:
        WAYS[install.__name__.replace("_", "-")] = Way(install, package, needs)
        return install

    return register
