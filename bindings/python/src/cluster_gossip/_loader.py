"""Finds and loads the native library ``libcluster_gossip``."""

from __future__ import annotations

import ctypes
import os
import sys
from pathlib import Path
from typing import Dict, Optional, Tuple, Union

from . import _constants, _ffi

ENVIRONMENT = "CLUSTER_GOSSIP_LIBRARY"

if sys.platform == "darwin":
    _BUNDLED, _SYSTEM = "libcluster_gossip.dylib", "libcluster_gossip.1.dylib"
elif sys.platform == "win32":
    _BUNDLED, _SYSTEM = "cluster_gossip.dll", "cluster_gossip.dll"
else:
    _BUNDLED, _SYSTEM = "libcluster_gossip.so", "libcluster_gossip.so.1"


class LibraryError(ImportError):
    """The native library was not found, is another library, or has the wrong ABI version."""


#: The loaded library and its path, once there is one. Not behind a lock, because a signal handler
#: may interrupt the thread that holds it, and a forked child may not have that thread.
_loaded: Dict[str, Tuple[ctypes.CDLL, str]] = {}


def _choose(path: Optional[Union[str, "os.PathLike[str]"]]) -> Tuple[str, str]:
    """Returns the path or name to load, and the source of that choice for error messages."""
    if path is not None:
        return os.fspath(path), "the path given to load()"
    named = os.environ.get(ENVIRONMENT)
    if named:
        return named, f"the environment variable {ENVIRONMENT}"
    bundled = Path(__file__).with_name("_native") / _BUNDLED
    if bundled.exists():
        return str(bundled), "the library inside the package"
    return (
        _SYSTEM,
        f"the system's loader ({ENVIRONMENT} is not set and the package contains no library)",
    )


def load(path: Optional[Union[str, "os.PathLike[str]"]] = None) -> ctypes.CDLL:
    """Loads the native library, or returns the loaded one.

    You only need this function to choose a path, because the package loads the library on first
    use. It tries only the first of these that applies:

    1. the argument ``path``
    2. the environment variable ``CLUSTER_GOSSIP_LIBRARY``
    3. the library inside this package, in wheels
    4. ``libcluster_gossip.so.1`` (or the platform's name for it), found by the system's loader

    Raises :class:`LibraryError` if that fails, or if a library with another path is already loaded.
    """
    loaded = _loaded.get("library")
    if loaded is None:
        name, source = _choose(path)
        try:
            # Not PyDLL, because a call that waits must not hold the interpreter's lock.
            library = ctypes.CDLL(name)
        except OSError as error:
            raise LibraryError(
                f"cannot load {name}, chosen by {source}: {error}", path=name
            ) from error
        check_version(library, name)
        # If several threads load at once, all take the first library.
        loaded = _loaded.setdefault("library", (library, name))
    if path is not None and os.path.realpath(path) != os.path.realpath(loaded[1]):
        raise LibraryError(f"cannot load {os.fspath(path)}: {loaded[1]} is already loaded")
    return loaded[0]


def check_version(library: ctypes.CDLL, name: str) -> None:
    """Checks the library's ABI version, then declares the types of its functions.

    Raises LibraryError if it is another library, has another ABI version, or lacks a function.
    """
    try:
        version = library.gossip_abi_version
    except AttributeError as error:
        raise LibraryError(f"{name} is not a Cluster Gossip library: {error}", path=name) from error
    version.restype = ctypes.c_uint32
    version.argtypes = ()
    found = version()
    if found != _constants.ABI_VERSION:
        raise LibraryError(
            f"{name} has ABI version {found}, this binding needs ABI version "
            f"{_constants.ABI_VERSION}",
            path=name,
        )
    try:
        for function, (result, arguments) in _ffi.FUNCTIONS.items():
            typed = getattr(library, function)
            typed.restype = result
            typed.argtypes = arguments
    except AttributeError as error:
        raise LibraryError(f"{name} is older than this binding: {error}", path=name) from error


def version() -> str:
    """Returns the version of the native library, for example ``"0.5.0"``."""
    text: bytes = load().gossip_version()
    return text.decode()
