"""Conversions between Python and C types, for the generated functions in ``_calls.py``."""

from __future__ import annotations

import ctypes
import operator
import os
from typing import Any, Union

from . import _constants, _loader, _packed, errors
from ._records import Topology

Id = int | ctypes.c_uint64
Path = Union[str, "os.PathLike[str]"]
#: The strings and the number of a table row.
Row = tuple[list[str], int]


def error(status: int) -> errors.GossipError:
    """Creates the exception for the call that has just failed on this thread."""
    return errors.make(status, _loader.load().gossip_last_error(status).decode(errors="replace"))


def integer(what: str, value: int, c_type: Any) -> int:
    """Checks that a value is an integer that fits a C type."""
    if not hasattr(value, "__index__"):
        raise TypeError(f"{what} must be an int, not the {type(value).__name__} {value!r:.100}")
    number = operator.index(value)
    if c_type(number).value != number:
        problem = "must not be negative" if number < 0 else "is too large"
        raise errors.make(_constants.ERR_INVALID_ARGUMENT, f"{what} {problem}, got {number}")
    return number


def c_bytes(what: str, value: str | bytes) -> bytes:
    """Encodes a value that is passed with its length."""
    if not isinstance(value, (str, bytes)):
        raise TypeError(f"{what} must be str or bytes, not {type(value).__name__}")
    return value.encode() if isinstance(value, str) else value


def c_text(what: str, text: str) -> bytes:
    """Encodes a text that ends at its NUL in C. Raises InvalidArgumentError if it contains one."""
    if not isinstance(text, str):
        raise TypeError(f"{what} must be a str, not {type(text).__name__}")
    try:
        encoded = text.encode()
    except UnicodeEncodeError as error:
        # The error holds the whole text, which may be a secret.
        reason = f"{what} contains a surrogate at index {error.start}"
        UnicodeEncodeError.__init__(error, "utf-8", text[error.start], 0, 1, reason)
        raise
    if 0 in encoded:
        raise errors.make(_constants.ERR_INVALID_ARGUMENT, f"{what} contains a zero byte")
    return encoded


def c_path(path: Path) -> bytes:
    """Like :func:`c_text`, in the file system's encoding."""
    if 0 in (encoded := os.fsencode(path)):
        raise errors.make(_constants.ERR_INVALID_ARGUMENT, "the path contains a zero byte")
    return encoded


def c_tag(tag: str) -> bytes:
    """Like :func:`c_text`, with a hint for callers who pass a dict as in the ``tags`` setting."""
    if not isinstance(tag, str):
        raise TypeError(f'tag must be a str or None, not {tag!r:.100}: write it as "name=value"')
    # Applications call `owns` for each request, so the usual tag skips a function call.
    return tag.encode() if tag.isascii() and "\0" not in tag else c_text("the tag", tag)


def copy_bytes(data: Any, pointer: ctypes.c_void_p) -> bytes:
    """Copies the bytes of a native object."""
    length = ctypes.c_size_t()
    address = data(pointer, length)
    if not address:
        raise MemoryError("out of memory while copying data from the library")
    return ctypes.string_at(address, length.value)


def copy_rows(library: ctypes.CDLL, table: ctypes.c_void_p) -> list[Row]:
    """Copies the rows of a native table."""
    rows, length = [], ctypes.c_size_t()
    for row in range(library.gossip_table_len(table)):
        texts: list[str] = []
        while address := library.gossip_table_text(table, row, len(texts), length):
            texts.append(ctypes.string_at(address, length.value).decode())
        rows.append((texts, library.gossip_table_number(table, row)))
    return rows


def topology(packed: bytes) -> Topology:
    """Decodes a topology, which is packed as one event."""
    found = _packed.changes(packed)[0].topology
    assert found is not None, "the event is a topology event"
    return found
