"""The .NET SDK. tools/dotnet.sh runs the program that build/dotnet/dotnet links to."""

from __future__ import annotations

import shutil
from dataclasses import dataclass

from .sources import BUILD, Tool, UnavailableError, conda_forge, output

DIRECTORY = BUILD / "dotnet"
LINK = DIRECTORY / "dotnet"
VERSION_MIN = 10


def has_sdk(program: str) -> bool:
    lines = (output(f"{program} --list-sdks") or "").splitlines()
    majors = [line.partition(".")[0] for line in lines]
    return any(major.isdigit() and int(major) >= VERSION_MIN for major in majors)


@dataclass(frozen=True)
class Dotnet(Tool):
    """The SDK in the PATH if it is new enough, and otherwise the SDK from conda-forge."""

    # Tests and packages need .NET 8, the oldest supported version, which conda-forge's SDK lacks.
    with_net8: bool

    def version(self) -> str | None:
        is_local = (DIRECTORY / "sdk").exists()
        lacks_net8 = self.with_net8 and is_local and not (DIRECTORY / "net8/.stamp").exists()
        if lacks_net8 or not has_sdk("build/dotnet/dotnet"):
            return None
        return output("build/dotnet/dotnet --list-sdks && build/dotnet/dotnet --list-runtimes")

    def install(self) -> None:
        DIRECTORY.mkdir(parents=True, exist_ok=True)
        system = shutil.which("dotnet")
        if system and has_sdk("dotnet") and not (DIRECTORY / "sdk").exists():
            LINK.unlink(missing_ok=True)
            LINK.symlink_to(system)
            return
        try:
            conda_forge("dotnet_install.py", DIRECTORY, *["net8"] * self.with_net8)
        except UnavailableError as error:
            if not LINK.exists():
                shutil.rmtree(DIRECTORY)
            remedy = f"put the .NET SDK {VERSION_MIN} (https://dot.net) into the PATH"
            raise UnavailableError(f"{error}; {remedy}") from None
        LINK.unlink(missing_ok=True)
        LINK.symlink_to("sdk/lib/dotnet/dotnet")
        if self.with_net8:
            (DIRECTORY / "net8/.stamp").touch()
