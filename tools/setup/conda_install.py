"""Installs packages from conda-forge without conda: conda_install.py FOLDER [OPTION] PACKAGE...

--no-deps omits their dependencies, and --windows selects the packages for Windows.

tools/setup.sh runs this with the package py-rattler.
"""

import asyncio
import sys
from pathlib import Path

from rattler import (
    GenericVirtualPackage,
    PackageName,
    Platform,
    Version,
    VirtualPackage,
    install,
    solve,
)
from rattler.package.build_string import BuildString

WINDOWS = GenericVirtualPackage(PackageName("__win"), Version("10"), BuildString("0"))


async def install_packages(folder, *packages, alone=False, windows=False):
    """Installs packages with what they need, or without it."""
    platform = Platform("win-64") if windows else Platform.current()
    records = await solve(
        ["conda-forge"],
        packages,
        platforms=[str(platform), "noarch"],
        virtual_packages=[WINDOWS] if windows else VirtualPackage.detect(),
    )
    if alone:
        names = [package.split()[0] for package in packages]
        records = [record for record in records if record.name.normalized in names]
    await install(records, target_prefix=folder, platform=platform)


if __name__ == "__main__":
    wanted = [word for word in sys.argv[2:] if not word.startswith("--")]
    options = {"alone": "--no-deps" in sys.argv, "windows": "--windows" in sys.argv}
    asyncio.run(install_packages(Path(sys.argv[1]), *wanted, **options))
