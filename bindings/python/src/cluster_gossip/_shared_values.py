"""Typed reads of shared values, and their cache.

The library decides how long a result is current; see ``gossip_shared_version``.
"""

from __future__ import annotations

import ctypes
import marshal
from contextlib import suppress
from enum import Enum
from typing import Any

from . import _calls, _constants, errors
from ._direct import DirectCalls
from ._typed import UNUSABLE, convert_like

_GET_TYPED = _constants.GET_SHARED | _constants.GET_TYPED
_GET_FALLBACKS = _constants.GET_SHARED | _constants.GET_FALLBACKS

#: The cache is emptied after it has taken about this many bytes, so that keys that are no longer
#: read do not stay.
_CACHE_SIZE = 8 << 20
#: The approximate size in bytes of a cached result without its value.
_RESULT_SIZE = 256

#: For a default of these types, the result depends only on the type. Others, such as protobuf
#: messages, are converted at each read, except enums.
_CACHED_TYPES = frozenset((type(None), bool, int, float, str, bytes, dict, list))
_IMMUTABLE_TYPES = _CACHED_TYPES - {dict, list}

#: The counter's index, the version, and the result. A dict or list is kept in the last field, in
#: the form of ``marshal``, which is the fastest way to a copy.
type _Result = tuple[int, int, Any, bytes | None]


class SharedValues:
    """Implements :meth:`Node.shared_value` for one node."""

    __slots__ = ("_cache", "_cached_size", "_counters", "_direct", "_node")

    def __init__(self, library: ctypes.CDLL, node: int, direct: DirectCalls) -> None:
        self._node, self._direct = node, direct
        counters = ctypes.c_uint64 * _constants.SHARED_COUNTERS
        address = library.gossip_shared_counters()
        self._counters = memoryview(counters.from_address(address)).cast("B").cast("Q")
        #: By the default's type and then by key, because callers can read a key as several types.
        self._cache: dict[type, dict[str | bytes, _Result]] = {}
        self._cached_size = 0

    def read(self, key: str | bytes, default: object) -> object:
        try:
            index, version, value, encoded = self._cache[type(default)][key]
        except KeyError, TypeError:
            pass
        else:
            if (
                self._counters[index] == version
                or _calls.gossip_shared_version(self._node, key) == version
            ):
                if encoded is not None:
                    return marshal.loads(encoded)
                return default if value is UNUSABLE else value
        return self._refresh(key, default)

    def _refresh(self, key: str | bytes, default: object) -> object:
        wanted = type(default)
        is_cached = wanted in _CACHED_TYPES or isinstance(default, Enum)
        version = _calls.gossip_shared_version(self._node, key) if is_cached else 0
        value, size = self._convert(key, default)
        is_mutable = not (
            value is UNUSABLE or type(value) in _IMMUTABLE_TYPES or isinstance(value, Enum)
        )
        if version and size is not None and (not is_mutable or type(value) in _CACHED_TYPES):
            self._cached_size += _RESULT_SIZE + size
            if self._cached_size > _CACHE_SIZE:
                self._cache, self._cached_size = {}, _RESULT_SIZE + size
            # marshal refuses very deep nesting, which only a faulty peer can send.
            with suppress(ValueError):
                kept, encoded = (None, marshal.dumps(value)) if is_mutable else (value, None)
                index = version % _constants.SHARED_COUNTERS
                self._cache.setdefault(wanted, {})[key] = (index, version, kept, encoded)
        return default if value is UNUSABLE else value

    def _convert(self, key: str | bytes, default: object) -> tuple[Any, int | None]:
        """Returns the value or :data:`UNUSABLE`, and its size, or None if it must not be cached."""
        try:
            found = self._direct.get(None, key, _GET_TYPED)
        except errors.NotReadyError:
            found = []
        if not found:
            return UNUSABLE, 0
        entry = found[0]
        if (value := convert_like(default, entry)) is not UNUSABLE:
            return value, len(entry.raw)
        for fallback in self._direct.get(None, key, _GET_FALLBACKS):
            if (value := convert_like(default, fallback)) is not UNUSABLE:
                if fallback.seq == entry.seq:
                    return value, len(entry.raw)
                break
        with suppress(errors.GossipError):
            _calls.gossip_shared_reject(self._node, key, entry.seq, type(default).__name__)
        return value, None
