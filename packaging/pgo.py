"""Records the profile for a profile-guided build, which shortens the time from `set` to callback.

A profile fits only the target and the Cargo profile that it was recorded with, because both go into
the symbol names. So only the package for the build machine's own platform gets one.
"""

from __future__ import annotations

import shutil
import sys
from pathlib import Path

from platforms import ROOT, WORK, Platform, output, run, this_platform

FOLDER = WORK / "pgo"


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
