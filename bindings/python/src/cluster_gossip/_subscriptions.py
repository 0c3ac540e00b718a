"""The methods of a node that subscribe to changes."""

from __future__ import annotations

import logging
import operator
from typing import Mapping, Optional, Union

from . import _calls, _constants
from ._constants import Kind, Merge
from ._dispatch import Callback, Subscription, dispatcher
from ._feeds import AsyncChanges, Changes
from ._native import Key, Subscribe
from ._open_node import OpenNode
from ._records import Change

_LEVELS = {
    _constants.LOG_ERROR: logging.ERROR,
    _constants.LOG_WARN: logging.WARNING,
    _constants.LOG_INFO: logging.INFO,
    _constants.LOG_DEBUG: logging.DEBUG,
    # Below DEBUG, because logging has no level for traces.
    _constants.LOG_TRACE: 5,
}


def _flags(initial: bool, no_self: bool, view: bool, shared: bool) -> int:
    return (
        (_constants.SUB_INITIAL if initial else 0)
        | (_constants.SUB_NO_SELF if no_self else 0)
        | (_constants.SUB_VIEW if view else 0)
        | (_constants.SUB_SHARED if shared else 0)
    )


class Subscribing(OpenNode):
    """Base class of :class:`Node`."""

    def on_change(
        self,
        callback: Callback,
        *,
        kinds: Optional[Union[Kind, int]] = None,
        key: Optional[Key] = None,
        prefix: Optional[Key] = None,
        member: Optional[str] = None,
        initial: bool = False,
        no_self: bool = False,
        view: bool = False,
        shared: bool = False,
    ) -> Subscription:
        """Calls a callback for each :class:`Change`, until the subscription or the node ends.

        - ``kinds``: the kinds of change, a mask of :class:`Kind`. Default: all changes of entries.
        - ``key`` or ``prefix``: only entries under this key, or under keys that begin with the
          prefix. Reserved keys, which begin with ``cluster:``, need a key or prefix that begins so.
        - ``member``: only changes about the member with this id.
        - ``initial``: begin with everything that exists, followed by a change of kind
          ``INITIAL_DONE``. No change is lost or repeated.
        - ``no_self``: leave out this node's own entries and membership.
        - ``view``: the changes of entries add up to what :meth:`get` returns, because an entry also
          goes and returns with its owner. ``change.view`` says what happened. Implies ``initial``.
        - ``shared``: the entries are the shared values of :meth:`share`, whoever writes them.

        The callbacks of all nodes in the process run one at a time, on one thread of the binding.
        They may call any method, also to end their subscription or to close the node. The logger
        ``cluster_gossip`` receives their exceptions; the subscription continues. Each call runs in
        a copy of the ``contextvars`` context in which you subscribed. Coroutine functions are
        refused; use :meth:`changes_async`.

        A slow callback delays the other callbacks. Meanwhile, several changes of one key become one
        change with the latest value and their number.
        """
        flags = _flags(initial, no_self, view, shared)
        subscribe = self._subscriber(kinds, key, prefix, member, flags)
        return dispatcher().subscribe(self._id, callback, subscribe, self)

    def _subscriber(
        self,
        kinds: Optional[Union[Kind, int]],
        key: Optional[Key],
        prefix: Optional[Key],
        member: Optional[str],
        flags: int,
        after: Optional[Mapping[str, int]] = None,
    ) -> Subscribe:
        """Returns a function that subscribes a queue to these changes."""
        if prefix is not None:
            if key is not None:
                raise ValueError("pass either key or prefix, not both")
            key, flags = prefix, flags | _constants.SUB_PREFIX
        mask = Kind.ENTRIES if kinds is None else kinds
        positions = "".join(f"{operator.index(at)} {who}\n" for who, at in (after or {}).items())
        return lambda queue, tag, out: _calls.gossip_subscribe_queue_with(
            self._id, mask, member, key, flags, positions, queue.id, tag, out
        )

    def _merger(self, key: Key, merge: Merge) -> Subscribe:
        """Returns a function that subscribes a queue to the merged value of a key."""
        return lambda queue, *sink: _calls.gossip_merge_queue(self._id, key, merge, queue.id, *sink)

    def changes(
        self,
        *,
        kinds: Optional[Union[Kind, int]] = None,
        key: Optional[Key] = None,
        prefix: Optional[Key] = None,
        member: Optional[str] = None,
        initial: bool = False,
        no_self: bool = False,
        view: bool = False,
        shared: bool = False,
    ) -> Changes:
        """Subscribes an iterator to changes. The parameters are those of :meth:`on_change`."""
        flags = _flags(initial, no_self, view, shared)
        return Changes(self, self._subscriber(kinds, key, prefix, member, flags))

    def changes_async(
        self,
        *,
        kinds: Optional[Union[Kind, int]] = None,
        key: Optional[Key] = None,
        prefix: Optional[Key] = None,
        member: Optional[str] = None,
        initial: bool = False,
        no_self: bool = False,
        view: bool = False,
        shared: bool = False,
    ) -> AsyncChanges:
        """Like :meth:`changes`, but returns an iterator for asyncio."""
        flags = _flags(initial, no_self, view, shared)
        return AsyncChanges(self, self._subscriber(kinds, key, prefix, member, flags))

    def log_to(self, logger: Optional[logging.Logger] = None) -> Subscription:
        """Passes this node's log lines and warnings to a logger (default: ``cluster_gossip``).

        The first logger also gets the lines since the node was opened. The setting ``log_level``
        limits the log lines that the library produces. A node from :func:`join` already logs to
        the default logger.
        """
        target = logging.getLogger("cluster_gossip") if logger is None else logger
        if not callable(getattr(target, "log", None)):
            raise TypeError(f"logger must be a logging.Logger, not {type(target).__name__}")

        def hand_over(change: Change) -> None:
            # The code of a warning is a status.
            level = (
                logging.WARNING
                if change.kind == Kind.WARNING
                else _LEVELS.get(change.code, logging.INFO)
            )
            target.log(level, "%s: %s", change.key, change.text)

        return self.on_change(hand_over, kinds=Kind.LOG | Kind.WARNING)
