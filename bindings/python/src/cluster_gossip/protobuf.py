"""Protobuf messages as values of entries.

    from cluster_gossip import protobuf

    node.set("order", Order(id=7))
    orders = protobuf.get_state(node, "order", Order)  # member id -> Order
    protobuf.on_state(node, "order", Order, added=lambda member, order: print(member, order.id))

Works with the classes that ``protoc`` generates. Members in any language read the messages with
their own protobuf library.
"""

from __future__ import annotations

from contextlib import suppress
from typing import Callable, Dict, Optional, Type, Union

from . import _calls, _encoding, errors
from ._constants import ViewChange
from ._dispatch import Callback, Subscription, check_callback
from ._native import Key
from ._node import Node
from ._records import Any, Change, Entry
from ._times import Seconds
from ._typed import M, Message, try_unpack, unpack

__all__ = ["Message", "get_state", "on_shared", "on_state", "pack", "set", "unpack"]

#: Gets a member ID or a shared key, and its message.
_Handler = Optional[Callable[[str, M], object]]


def pack(message: Message) -> Any:
    """Encodes a message as a value for :meth:`Node.set` and :meth:`Node.append`."""
    return _encoding.pack(message)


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
    node: Node, key: Key, wanted: Type[M], *, departed: bool = False, skip_invalid: bool = True
) -> Dict[str, M]:
    """Reads the messages of all members under a key, by member id.

    A value that has another type or cannot be decoded is omitted, and the node warns. With
    ``skip_invalid=False``, the call fails like :func:`unpack` instead.
    """
    messages = {}
    for member, entry in node.get(key, departed=departed).items():
        message = try_unpack(entry, wanted) if skip_invalid else unpack(entry, wanted)
        if message is None:
            _reject(node, entry, wanted, is_shared=False)
        else:
            messages[member] = message
    return messages


def on_state(
    node: Node,
    key: Key,
    wanted: Type[M],
    *,
    added: _Handler[M] = None,
    changed: _Handler[M] = None,
    removed: _Handler[M] = None,
) -> Subscription:
    """Reports the changes of :func:`get_state`, starting with the existing messages.

    The callbacks get a member ID and its message, and run as those of :meth:`Node.view` do. If a
    member replaces its message with a value of another type, the message is reported as removed.
    """
    callback = _typed_callback(node, wanted, (added, changed, removed), is_shared=False)
    return node.on_change(callback, key=key, view=True)


def on_shared(
    node: Node,
    prefix: Key,
    wanted: Type[M],
    *,
    added: _Handler[M] = None,
    changed: _Handler[M] = None,
    removed: _Handler[M] = None,
) -> Subscription:
    """Like :func:`on_state`, for the shared values under a prefix. The callbacks get the key.

    A value of another type causes a warning and no call, so you keep the last good message.
    """
    callback = _typed_callback(node, wanted, (added, changed, removed), is_shared=True)
    return node.on_change(callback, prefix=prefix, view=True, shared=True)


def _typed_callback(
    node: Node, wanted: Type[M], handlers: tuple[_Handler[M], ...], is_shared: bool
) -> Callback:
    for handler in handlers:
        if handler is not None:
            check_callback(handler)
    added, changed, removed = (handler or (lambda name, message: None) for handler in handlers)
    delivered: Dict[str, M] = {}

    def call(change: Change) -> object:
        if change.view is None:
            return None
        name = change.key if is_shared else change.member
        if change.view is not ViewChange.REMOVED:
            if (message := try_unpack(change, wanted)) is not None:
                report = changed if name in delivered else added
                delivered[name] = message
                return report(name, message)
            _reject(node, change, wanted, is_shared)
            if is_shared:
                return None
        return removed(name, delivered.pop(name)) if name in delivered else None

    return call


def _reject(node: Node, entry: Union[Entry, Change], wanted: Type[M], is_shared: bool) -> None:
    name: str = wanted.DESCRIPTOR.full_name
    # The node may have been closed meanwhile.
    with suppress(errors.GossipError):
        if is_shared:
            _calls.gossip_shared_reject(node._id, entry.key, entry.seq, name)
        else:
            _calls.gossip_reject(node._id, entry.member, entry.key, entry.seq, name)
