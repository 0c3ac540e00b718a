"""The systems that are compared, and how their members are built and started."""

from __future__ import annotations

import os
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
BUILT = ROOT / "build/bench"
LIBRARY = "libcluster_gossip.so"
# The first way of each language is the synchronous one, with which the others are compared.
WAYS = {
    "Go": ("callback", "channel"),
    "C": ("callback",),
    "Python": ("callback", "async for"),
    "C#": ("handler", "async handler", "await foreach"),
}
PROGRAMS: dict[str, list[str | Path]] = {
    "Go": [BUILT / "servers-go"],
    "C": [BUILT / "servers-c"],
    "Python": [sys.executable, HERE / "member.py"],
    "C#": [ROOT / "tools/dotnet.sh", ROOT / "build/csharp/bench-servers.exe"],
}
BUILDS: dict[str, list[str | Path]] = {
    "Go": [ROOT / "bindings/go/repo-go", "build", "-C", HERE / "go", "-o", *PROGRAMS["Go"], "."],
    "C": [
        *(os.environ.get("CC", "cc"), "-std=c23", "-D_GNU_SOURCE", "-O2", "-pthread"),
        *(f"-I{ROOT / 'include'}", HERE / "member.c", "-o", *PROGRAMS["C"]),
        *(f"-L{ROOT / 'target/release'}", "-lcluster_gossip"),
    ],
    "C#": [ROOT / "bindings/csharp/build.sh", "bench-servers"],
}


@dataclass(frozen=True)
class System:
    name: str
    way: str
    language: str = "Go"
    # The file of our library. The other systems have none.
    library: Path | None = None

    @property
    def conflates(self) -> bool:
        """Whether a reader that is behind may get only the latest value of a key."""
        return self.way not in ("redis", "bare")

    def __str__(self) -> str:
        return f"{self.name} ({self.language}, {self.way})" if self.library else self.name


PEERS = (System("Redis", "redis"), System("NATS", "nats"), System("bare", "bare"))


def library_in(folder: Path) -> Path:
    """A cargo build has the library's plain name, and a built release only its SONAME."""
    return folder / LIBRARY if (folder / LIBRARY).exists() else folder / f"{LIBRARY}.1"


def ours(folders: list[Path]) -> list[System]:
    """One system for each build of the library."""
    names = ["ours"] if len(folders) == 1 else [str(folder) for folder in folders]
    files = [library_in(folder).resolve() for folder in folders]
    return [System(name, WAYS["Go"][0], "Go", file) for name, file in zip(names, files)]


def build(language: str) -> None:
    BUILT.mkdir(parents=True, exist_ok=True)
    if language in BUILDS and subprocess.call(BUILDS[language], stdout=sys.stderr) != 0:
        raise SystemExit(f"the member in {language} could not be built")


def environment(system: System, scratch: Path) -> dict[str, str]:
    """Makes members of any language load the library of the system."""
    if not system.library:
        return dict(os.environ)
    link = scratch / f"{LIBRARY}.1"
    link.symlink_to(system.library)
    return {
        **os.environ,
        "LD_LIBRARY_PATH": str(scratch),
        "CLUSTER_GOSSIP_LIBRARY": str(link),
        "PYTHONPATH": str(ROOT / "bindings/python/src"),
    }
