"""Protobuf messages as values of entries.

    from cluster_gossip import protobuf

    node.set("order", Order(id=7))
    orders = protobuf.get_state(node, "order", Order)  # member id -> Order

Works with the classes that ``protoc`` generates. Members in any language read the messages with
their own protobuf library.
"""

from __future__ import annotations

from typing import Any as AnyType
from typing import Dict, Optional, Protocol, Type, TypeVar, Union

from . import _calls, _constants, _encoding, errors
from ._encoding import ANY_NAME
from ._native import Key
from ._node import Node
from ._records import Any, Change, Entry
from ._times import Seconds


class Message(Protocol):
    """What this module uses of a generated message."""

    DESCRIPTOR: AnyType

    def SerializeToString(self, *, deterministic: bool = ...) -> bytes:  # noqa: N802
        """Returns the message as bytes."""
        ...

    def ParseFromString(self, serialized: bytes) -> int:  # noqa: N802
        """Reads the message from bytes."""
        ...


M = TypeVar("M", bound=Message)


def pack(message: Message) -> Any:
    """Encodes a message as a value for :meth:`Node.set` and :meth:`Node.append`."""
    return _encoding.pack(message)


def unpack(entry: Union[Entry, Change], wanted: Type[M]) -> M:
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


def _inside_any(encoded: bytes, name: str) -> Optional[bytes]:
    try:
        return _calls.gossip_any_unpack(encoded, name)
    except errors.WrongTypeError:
        return None


def set(
    node: Node,
    key: Key,
    message: Message,
    ttl: Optional[Seconds] = None,
    if_changed: bool = False,
) -> int:
    """Sets one of the node's entries to a message. Prefer :meth:`Node.set`.

    Unlike that method, this function packs a ``google.protobuf.Any`` a second time.
    """
    return node.set(key, pack(message), ttl=ttl, if_changed=if_changed)


def get_state(
    node: Node, key: Key, wanted: Type[M], *, departed: bool = False, skip_invalid: bool = False
) -> Dict[str, M]:
    """Reads the messages of all members under a key, by member id.

    Raises :class:`WrongTypeError`, which names both types, if a member has set another one. With
    ``skip_invalid``, it leaves out those values, and values that cannot be decoded.
    """
    messages = {}
    for member, entry in node.get(key, departed=departed).items():
        try:
            messages[member] = unpack(entry, wanted)
        except Exception:
            # Each protobuf library has its own exception for malformed bytes.
            if not skip_invalid:
                raise
    return messages
