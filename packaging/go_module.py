"""Makes the Go modules of the release, with the static library of each platform inside.

`dist/go` is a module proxy made of files: GOPROXY=file://.../dist/go. The proxies of the internet
read git tags instead; docs/internals/releasing.md says how to make these.
"""

from __future__ import annotations

import json
import shutil
import zipfile

from notices import LICENSES
from platforms import DIST, PLATFORMS, ROOT, VERSION, output

PATH = "github.com/cluster-gossip/cluster-gossip/bindings/go"
LIB = ROOT / "bindings" / "go" / "lib"


def build_all() -> None:
    add_libraries()
    shutil.rmtree(DIST / "go", ignore_errors=True)
    native = sorted(path for path in LIB.iterdir() if path.suffix in (".a", ".h"))
    modules = ("gossipgrpc", "pb", "prom", "protoactor")
    own = [name for name in tracked("bindings/go") if name.partition("/")[0] not in modules]
    write_module("", own, {f"lib/{path.name}": path for path in native})
    for below in modules:
        write_module(f"/{below}", tracked(f"bindings/go/{below}"), {})


def add_libraries() -> None:
    """Puts the libraries and the header where the package links them from."""
    for old in [*LIB.glob("*.a"), *LIB.glob("*.h")]:
        old.unlink()
    shutil.copy(ROOT / "include" / "cluster_gossip.h", LIB)
    for platform in PLATFORMS:
        to = LIB / f"libcluster_gossip_{platform.go}.a"
        shutil.copy(platform.folder / "libcluster_gossip.a", to)


def tracked(folder: str) -> list[str]:
    names = output("git", "ls-files", folder).splitlines()
    return [name[len(folder) + 1 :] for name in names]


def write_module(below: str, names: list[str], more: dict) -> None:
    """Writes the files that a proxy serves for one version of a module."""
    folder = ROOT / "bindings" / f"go{below}"
    version = f"v{VERSION}"
    to = DIST / "go" / f"{PATH}{below}" / "@v"
    to.mkdir(parents=True)
    files = {name: folder / name for name in names}
    files.update({path.name: path for path in LICENSES}, **more)
    with zipfile.ZipFile(to / f"{version}.zip", "w", zipfile.ZIP_DEFLATED) as archive:
        for name, path in sorted(files.items()):
            # Without the time of the file, so that the same content gives the same archive.
            entry = zipfile.ZipInfo(f"{PATH}{below}@{version}/{name}")
            archive.writestr(entry, path.read_bytes(), zipfile.ZIP_DEFLATED)
    (to / "list").write_text(f"{version}\n")
    shutil.copy(folder / "go.mod", to / f"{version}.mod")
    time = output("git", "log", "-1", "--format=%cd", "--date=format-local:%FT%TZ", TZ="UTC")
    (to / f"{version}.info").write_text(json.dumps({"Version": version, "Time": time.strip()}))
