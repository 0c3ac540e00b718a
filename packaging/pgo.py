"""Records the profile for a profile-guided build, which shortens the time from `set` to callback.

A profile fits only the target, the Cargo profile, the features and the Cargo subcommand that it was
recorded with, because all of them go into the symbol names. So both builds use the same command,
and only the package for the build machine's own platform gets a profile.
"""

from __future__ import annotations

import re
import shutil
import sys
from pathlib import Path

from platforms import ROOT, WORK, Platform, output, run, this_platform

FOLDER = WORK / "pgo"
# API calls run on the application's stack, which may be small. With a profile, LLVM would inline
# functions with large frames into the send path, and every call would reserve their space.
FLAGS = ["-Cllvm-args=-inline-max-stacksize=1024"]


def applies_to(platform: Platform) -> bool:
    return platform.target.endswith("linux-gnu") and platform == this_platform()


def record(library: Path) -> Path:
    """Runs the training workload on an instrumented library, and returns the merged profile."""
    raw, merged = FOLDER / "raw", FOLDER / "merged.profdata"
    shutil.rmtree(raw, ignore_errors=True)
    run(
        sys.executable,
        ROOT / "packaging" / "training.py",
        LLVM_PROFILE_FILE=str(raw / "%p.profraw"),
        CLUSTER_GOSSIP_LIBRARY=str(library),
        PYTHONPATH=str(ROOT / "bindings" / "python" / "src"),
    )
    # The tool must come from the compiler's own version of LLVM.
    tools = Path(output("rustc", "--print", "target-libdir").strip()).parent / "bin"
    run(tools / "llvm-profdata", "merge", "--output", merged, raw)
    return merged


def check_applied(archive: Path) -> None:
    """Checks that the library has hot functions. The compiler ignores a mismatched profile."""
    sections = output("readelf", "--wide", "--section-headers", archive)
    if not re.search(r"\.text\.hot\.\S*14cluster_gossip", sections):
        raise SystemExit(
            f"{archive}: the profile was not applied; give both builds the same Cargo options"
        )
