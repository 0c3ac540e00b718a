"""The hook that makes PyInstaller bundle the native library."""

from __future__ import annotations

import os


def hook_directories() -> list[str]:
    """PyInstaller calls this through the package's entry point."""
    return [os.path.dirname(__file__)]
