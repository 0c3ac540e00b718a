"""Packs the C# packages, with the shared library for each platform inside.

If NuGet is unreachable, the SDK that tools/setup.sh has installed has the assemblies to compile
against, and Google.Protobuf is built from Debian's sources.
"""

from __future__ import annotations

import os
import shutil
import subprocess

from notices import LICENSES
from platforms import DIST, PLATFORMS, ROOT, WORK, run

DOTNET = ROOT / "tools" / "dotnet.sh"
PROVIDER = "ClusterGossip.ProtoActor.Provider"
# Packages that are not ours, made here.
LOCAL = WORK / "nuget"
# So that no process of the SDK stays behind.
ENVIRONMENT = {
    "DOTNET_CLI_HOME": str(WORK),
    "MSBUILDDISABLENODEREUSE": "1",
    "UseSharedCompilation": "false",
}


def build_all() -> None:
    runtimes = WORK / "runtimes"
    shutil.rmtree(runtimes, ignore_errors=True)
    for platform in PLATFORMS:
        to = runtimes / platform.nuget / "native"
        to.mkdir(parents=True)
        shutil.copy(platform.folder / platform.shared, to)
    properties = [f"-p:NativeLibraries={runtimes}", f"-p:Notices={LICENSES[-1]}"]
    projects = sorted((ROOT / "bindings" / "csharp").glob("ClusterGossip*/*.csproj"))
    has_own_sdk = (ROOT / "build" / "dotnet" / "sdk").is_dir()
    probe = ROOT / "tools" / "setup" / "nuget-reachable.sh"
    is_offline = has_own_sdk and subprocess.call(probe, env={**os.environ, **ENVIRONMENT}) != 0
    properties.append(f"-p:ClusterGossipOffline={str(is_offline).lower()}")
    if is_offline:
        print(f"skip  {PROVIDER}: it needs Proto.Cluster, and NuGet is unreachable")
        projects = [project for project in projects if project.stem != PROVIDER]
        run("packaging/google-protobuf.sh", LOCAL, **ENVIRONMENT)
        properties.append(f"-p:RestoreSources={LOCAL}")
        properties.append(f"-p:AfterMicrosoftNETSdkTargets={ROOT}/packaging/references.targets")
    for old in DIST.glob("*.nupkg"):
        old.unlink()
    for project in projects:
        run(DOTNET, "pack", project, "--output", DIST, *properties, **ENVIRONMENT)
