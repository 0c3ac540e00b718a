"""Installs the .NET SDK from conda-forge: dotnet_install.py FOLDER [net8].

Debian has no .NET. tools/setup.sh runs this with the package py-rattler, which can install packages
of conda-forge without conda.

With `net8`, it adds the frameworks of .NET 8 and their reference assemblies. They lie where the SDK
looks for packages that it would otherwise fetch from NuGet.
"""

import asyncio
import os
import re
import shutil
import sys
from pathlib import Path

from conda_install import install_packages

PACKS = re.compile(
    r'<KnownFrameworkReference Include="(Microsoft\.(?:NETCore|AspNetCore)\.App)"\s+'
    r'TargetFramework="net8\.0"[^>]*?\sTargetingPackVersion="([\d.]+)"'
)


def link(place, target):
    place.parent.mkdir(exist_ok=True)
    # A retry finds the links of the attempt that crashed.
    place.unlink(missing_ok=True)
    place.symlink_to(os.path.relpath(target, place.parent))


def link_net8(sdk, net8):
    """Puts the frameworks of .NET 8 beside those of the SDK."""
    for framework in (net8 / "shared").glob("*/*"):
        link(sdk / "shared" / framework.parent.name / framework.name, framework)
    [versions] = sdk.glob("sdk/*/Microsoft.NETCoreSdk.BundledVersions.props")
    for name, version in PACKS.findall(versions.read_text(encoding="utf-8")):
        [pack] = (net8 / "packs" / f"{name}.Ref").iterdir()
        # The SDK accepts only this version, but every 8.0 has the same assemblies.
        link(sdk / "packs" / f"{name}.Ref" / version, pack)


async def main(folder, parts):
    sdk, asp, net8 = folder / "sdk", folder / "asp", folder / "net8"
    if not (sdk / "lib/dotnet/shared/Microsoft.AspNetCore.App").exists():
        # Removes what an interrupted installation has left.
        shutil.rmtree(sdk, ignore_errors=True)
        shutil.rmtree(asp, ignore_errors=True)
        await install_packages(sdk, "dotnet-sdk 10.*")
        # This package wants an older runtime, but works with every 10.0.
        await install_packages(asp, "dotnet-aspnetcore 10.*", alone=True)
        [framework] = asp.glob("lib/dotnet/shared/*/*")
        link(sdk / "lib/dotnet/shared" / framework.parent.name / framework.name, framework)
    if "net8" in parts:
        shutil.rmtree(net8, ignore_errors=True)
        packages = ["dotnet-sdk 8.*", "dotnet-runtime 8.*", "dotnet-aspnetcore 8.*"]
        await install_packages(net8, *packages, alone=True)
        link_net8(sdk / "lib/dotnet", net8 / "lib/dotnet")


if __name__ == "__main__":
    asyncio.run(main(Path(sys.argv[1]).resolve(), sys.argv[2:]))
