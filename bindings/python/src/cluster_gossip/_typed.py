"""Converts values to the types that readers ask for."""

from __future__ import annotations

import math
from contextlib import suppress
from enum import Enum
from typing import Any as AnyType
from typing import Protocol, TypeVar

from . import _calls, _constants, errors
from ._encoding import ANY_NAME, is_message
from ._records import Change, Entry


class Message(Protocol):
    """What the typed readers use of a generated message."""

    DESCRIPTOR: AnyType

    def SerializeToString(self, *, deterministic: bool = ...) -> bytes:
        """Returns the message as bytes."""
        ...

    def ParseFromString(self, serialized: bytes) -> int:
        """Reads the message from bytes."""
        ...


M = TypeVar("M", bound=Message)

#: The result of :func:`convert_like` for a value that does not fit. None is a valid JSON value.
UNUSABLE = object()


def unpack[M: Message](entry: Entry | Change, wanted: type[M]) -> M:
    """Decodes the value of an entry.

    Raises :class:`WrongTypeError`, which names both types, if the entry holds another one. Plain
    values are messages too: a str is a ``google.protobuf.StringValue``. A message that was packed
    into a ``google.protobuf.Any`` counts as its own type, and every message can be read as ``Any``.
    """
    message = wanted()
    name: str = message.DESCRIPTOR.full_name
    stored = entry.type_url.rpartition("/")[2]
    if stored and stored == name:
        message.ParseFromString(entry.raw)
    elif stored and name == ANY_NAME:
        packed: AnyType = message
        packed.type_url, packed.value = entry.type_url, entry.raw
    elif stored == ANY_NAME and (inner := _inside_any(entry.raw, name)) is not None:
        message.ParseFromString(inner)
    else:
        holds = entry.type_url or "plain bytes"
        raise errors.make(
            _constants.ERR_WRONG_TYPE, f"{entry.key!r} of {entry.member} is {holds}, not {name}"
        )
    return message


def try_unpack[M: Message](entry: Entry | Change, wanted: type[M]) -> M | None:
    """Returns None for a value of another type, and for malformed bytes."""
    # Each protobuf library has its own exception for malformed bytes.
    with suppress(Exception):
        return unpack(entry, wanted)
    return None


def _inside_any(encoded: bytes, name: str) -> bytes | None:
    try:
        return _calls.gossip_any_unpack(encoded, name)
    except errors.WrongTypeError:
        return None


def convert_like(default: AnyType, entry: Entry) -> object:
    """Converts a value to the type of a default, or returns :data:`UNUSABLE`."""
    value, wanted = entry.value, type(default)
    if default is None or type(value) is wanted:
        return value
    if is_message(default):
        message = try_unpack(entry, wanted)
        return UNUSABLE if message is None else message
    # An enum raises ValueError for a member that a newer version has added.
    with suppress(errors.WrongTypeError, ValueError):
        if isinstance(default, Enum):
            return wanted(entry.as_type(type(default.value)))
        return entry.as_type(wanted)
    # A default such as 1 usually stands for any number.
    is_fraction = wanted is int and type(value) is float and math.isfinite(value)
    return value if is_fraction else UNUSABLE
