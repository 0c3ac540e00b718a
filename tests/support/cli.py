"""Runs the CLI of this checkout."""

from __future__ import annotations

import os
import re
import subprocess

from .checkout import ROOT
from .waiting import LIMIT_SECONDS

# `make test` builds only the unoptimized CLI.
CLI = str(ROOT / "target" / "debug" / "cluster-gossip")


def run(*arguments: object, status: int = 0, **variables: str) -> subprocess.CompletedProcess[str]:
    """Runs a command with additional environment variables, and checks its exit status."""
    done = subprocess.run(
        [CLI, *map(str, arguments)],
        env={**os.environ, **variables},
        capture_output=True,
        text=True,
        timeout=LIMIT_SECONDS,
        check=False,
    )
    assert done.returncode == status, done
    return done


def subcommands() -> list[str]:
    """All subcommands, from the man page, which is generated from their definitions."""
    return re.findall(r"^\.SS (\w+)$", run("man").stdout, re.MULTILINE)
