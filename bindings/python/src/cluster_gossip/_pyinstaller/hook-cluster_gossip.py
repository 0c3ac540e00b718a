# PyInstaller prescribes the file name.
# ruff: noqa: N999
"""PyInstaller cannot see the library, because ctypes loads it by a computed path."""

from PyInstaller.utils.hooks import collect_dynamic_libs  # type: ignore

binaries = collect_dynamic_libs("cluster_gossip")
