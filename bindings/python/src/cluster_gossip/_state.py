"""The methods of a node for entries, views, shared and merged values and journals."""

from __future__ import annotations

import inspect
import operator
from ctypes import byref, c_int32, c_uint64, c_void_p
from typing import Any as AnyType
from typing import Callable, Dict, List, Mapping, Optional, Tuple, TypeVar, Union, overload

from . import _constants, _encoding, _packed, errors
from ._constants import SUB_INITIAL, Kind, Merge
from ._dispatch import Callback, Subscription
from ._feeds import AsyncChanges, Changes
from ._native import ErrBuf, Key, argument_error, copy_bytes, key_bytes
from ._open_node import COUNT_MAX, ERRBUF_LEN
from ._records import Change, Entry, ReadValue, Value
from ._settings import c_text
from ._subscriptions import Subscribing
from ._times import Seconds, ttl_in_ms
from ._views import KeyView, PrefixView, SharedView, View

# Stands for an argument that was not given.
_ABSENT: AnyType = object()

T = TypeVar("T")


def _entry_count(number: int) -> int:
    count = operator.index(number)
    if not 0 <= count <= COUNT_MAX:
        raise ValueError(f"the entry count must be between 0 and {COUNT_MAX}, not {count}")
    return count


class State(Subscribing):
    """Base class of :class:`Node`."""

    def set(
        self,
        key: Key,
        value: Value,
        ttl: Optional[Seconds] = None,
        if_changed: bool = False,
    ) -> int:
        """Sets one of this node's entries and returns its sequence number.

        This node reads the entry at once, other members soon. Never waits for the network. Each
        language reads the value as its own type.

        - ``ttl``: time to live in seconds. Then readers no longer see the entry, and it is deleted.
        - ``if_changed``: write nothing if the entry already has this type and value, and neither
          has a time to live. The sequence number then stays the same.
        """
        # Fast path for the most frequent types; _encoding handles their subclasses and the others.
        type_url: Optional[bytes] = None
        if type(value) is bytes:
            plain, encoded = _constants.VALUE_BYTES, value
        elif type(value) is str:
            plain, encoded = _constants.VALUE_TEXT, value.encode()
        else:
            plain, encoded, type_url = _encoding.encode(value)
        key_encoded = key.encode() if type(key) is str else key_bytes(key)
        flags = _constants.SET_IF_CHANGED if if_changed else 0
        ttl_ms = 0 if ttl is None else ttl_in_ms(ttl)
        errbuf = ErrBuf.lend()
        seq = c_uint64()
        if type_url is None:
            status = self._library.gossip_set_plain(
                self._id,
                key_encoded,
                len(key_encoded),
                plain,
                encoded,
                len(encoded),
                ttl_ms,
                flags,
                byref(seq),
                errbuf.address,
                ERRBUF_LEN,
            )
        else:
            status = self._library.gossip_set_with(
                self._id,
                key_encoded,
                len(key_encoded),
                type_url,
                encoded,
                len(encoded),
                ttl_ms,
                flags,
                byref(seq),
                errbuf.address,
                ERRBUF_LEN,
            )
        error = errbuf.error(status) if status else None
        errbuf.give_back()
        if error is not None:
            raise error
        return seq.value

    @overload
    def get(
        self, key: Key, no_key: None = None, /, *, departed: bool = False
    ) -> Dict[str, Entry]: ...

    @overload
    def get(self, member: str, key: Key, /, *, departed: bool = False) -> Optional[Entry]: ...

    def get(
        self, first: Key, second: Optional[Key] = _ABSENT, /, *, departed: bool = False
    ) -> Union[Dict[str, Entry], Optional[Entry]]:
        """Reads the entries under a key. Never waits for the network.

        - ``get(key)`` and ``get(key, None)`` return the entries of all members, by member id.
        - ``get(member, key)`` returns the entry of one member, or None.
        - ``departed``: include dead, departed and banned members, whose state is kept for a while
          (setting ``departed_grace``).
        """
        flags = _constants.GET_DEPARTED if departed else 0
        if second is _ABSENT or second is None:
            return {entry.member: entry for entry in self._get(None, key_bytes(first), flags)}
        if not isinstance(first, str):
            raise TypeError(f"the member id must be a str, not {type(first).__name__}")
        found = self._get(c_text("the member's id", first), key_bytes(second), flags)
        return found[0] if found else None

    def get_own(self, key: Key) -> Optional[Entry]:
        """Reads one of this node's own entries; None if there is none."""
        encoded = key_bytes(key)
        library = self._library
        out = c_void_p()
        try:
            status = library.gossip_get_own(self._id, encoded, len(encoded), byref(out))
            if status:
                raise argument_error(library, status, Kind.ENTRIES, None, encoded, 0)
            packed = copy_bytes(library.gossip_entries_packed, out)
        finally:
            library.gossip_entries_free(out)
        found = _packed.entries(packed)
        return found[0] if found else None

    def entries(
        self, prefix: Key = "", *, member: Optional[str] = None, departed: bool = False
    ) -> List[Entry]:
        """Reads all entries whose key begins with a prefix, ordered by member and key.

        Reserved keys, which begin with ``cluster:``, need a prefix that begins so. ``member``
        limits the result to one member. ``departed`` is as in :meth:`get`.
        """
        flags = _constants.GET_PREFIX | (_constants.GET_DEPARTED if departed else 0)
        member_text = None if member is None else c_text("the member's id", member)
        return self._get(member_text, key_bytes(prefix), flags)

    def delete(self, key: Key) -> None:
        """Deletes one of this node's entries.

        Raises :class:`NotFoundError`, which is also a KeyError, if there is no such entry.
        """
        encoded = key_bytes(key)
        self._open_call(self._library.gossip_delete_with, self._id, encoded, len(encoded))

    def delete_seq(self, key: Key) -> int:
        """Like :meth:`delete`. Returns a sequence number for :meth:`wait_held`."""
        return self._delete_by(self._library.gossip_delete_seq, key)

    def _delete_by(self, function: AnyType, key: Key) -> int:
        encoded, seq = key_bytes(key), c_uint64()
        self._open_call(function, self._id, encoded, len(encoded), byref(seq))
        return seq.value

    def _get(self, member: Optional[bytes], key: bytes, flags: int) -> List[Entry]:
        library = self._library
        out = c_void_p()
        try:
            status = library.gossip_get(self._id, member, key, len(key), flags, byref(out))
            if status:
                prefix = _constants.SUB_PREFIX if flags & _constants.GET_PREFIX else 0
                raise argument_error(library, status, Kind.ENTRIES, member, key, prefix)
            packed = copy_bytes(library.gossip_entries_packed, out)
        finally:
            library.gossip_entries_free(out)
        return _packed.entries(packed)

    # ---- views

    def view(
        self,
        key: Key,
        *,
        added: Optional[Callback] = None,
        changed: Optional[Callback] = None,
        removed: Optional[Callback] = None,
    ) -> View[str]:
        """Returns the entries of all present members under a key as a mapping that stays current.

        Its keys are member ids. The callbacks get a :class:`Change`, as that of :meth:`on_change`:

        - ``added``: each entry that exists, then each that comes or whose owner returns.
        - ``changed``: the new version of an entry.
        - ``removed``: the last delivered version of an entry that was deleted or has expired, or
          whose owner has died, left, restarted or was banned.
        """
        return KeyView(self, key)._start(added, changed, removed)

    def view_prefix(
        self,
        prefix: Key,
        *,
        added: Optional[Callback] = None,
        changed: Optional[Callback] = None,
        removed: Optional[Callback] = None,
    ) -> View[Tuple[str, str]]:
        """Like :meth:`view`, for the result of :meth:`entries`. Its keys are ``(member, key)``."""
        return PrefixView(self, prefix)._start(added, changed, removed)

    # ---- shared values

    def share(
        self, key: Key, value: Value, ttl: Optional[Seconds] = None, if_changed: bool = False
    ) -> int:
        """Like :meth:`set`, for a value that outlives its writer. Any synced member may write."""
        flags = _constants.SET_IF_CHANGED if if_changed else 0
        return self._share(key, value, 0 if ttl is None else ttl_in_ms(ttl), flags)

    def share_default(self, key: Key, value: Value) -> Optional[int]:
        """Writes a default: a shared value that loses to every real write or deletion of the key.

        Does nothing if the key has a value or was deleted. Never waits, so it also suits asyncio:
        a node that is not synced yet accepts the default, and writes it when it is. Returns a
        sequence number for :meth:`wait_held` if the call has published the value, or else None.
        """
        return self._share(key, value, 0, _constants.SHARE_DEFAULT) or None

    def _share(self, key: Key, value: Value, ttl_ms: int, flags: int) -> int:
        name, (plain, data, url), seq = key_bytes(key), _encoding.encode(value), c_uint64()
        write = self._library.gossip_share_plain if url is None else self._library.gossip_share
        content = (plain if url is None else url, data, len(data))
        self._open_call(write, self._id, name, len(name), *content, ttl_ms, flags, byref(seq))
        return seq.value

    def unshare(self, key: Key) -> int:
        """Like :meth:`delete_seq`, for a shared value of any writer."""
        return self._delete_by(self._library.gossip_unshare, key)

    def get_shared(self, key: Key) -> Optional[Entry]:
        """Reads a shared value, or None. Its ``member`` is the writer, ``seq`` the timestamp."""
        return next(iter(self._get(None, key_bytes(key), _constants.GET_SHARED)), None)

    def shared_entries(self, prefix: Key = "") -> List[Entry]:
        """Reads all shared values whose key begins with a prefix, ordered by key."""
        return self._get(None, key_bytes(prefix), _constants.GET_SHARED | _constants.GET_PREFIX)

    def view_shared(
        self,
        prefix: Key = "",
        *,
        added: Optional[Callback] = None,
        changed: Optional[Callback] = None,
        removed: Optional[Callback] = None,
    ) -> View[str]:
        """Like :meth:`view`, for :meth:`shared_entries`: one row for each key, of any writer."""
        return SharedView(self, prefix)._start(added, changed, removed)

    # ---- merged values

    def merged(self, key: Key, merge: Merge) -> ReadValue:
        """Merges the values that all present members have under a key into one.

        Returns None if there is no result, as while the node is not synced. :meth:`merged_changes`
        reports further results.
        """
        encoded, library, out = key_bytes(key), self._library, c_void_p()
        try:
            status = library.gossip_merge(
                self._id, encoded, len(encoded), operator.index(merge), byref(out)
            )
            if status:
                raise argument_error(library, status, Kind.ENTRIES, None, encoded, 0)
            packed = copy_bytes(library.gossip_entries_packed, out)
        finally:
            library.gossip_entries_free(out)
        found = _packed.entries(packed)
        return found[0].value if found else None

    def merged_changes(self, key: Key, merge: Merge) -> Changes:
        """Iterates over the merged value of a key: the present one, then each that differs.

        The results are changes of kind ``MERGED``; their value is None if there is no result. One
        change of kind ``INITIAL_DONE`` follows the first.
        """
        return Changes(self, self._merger(key, merge))

    def merged_changes_async(self, key: Key, merge: Merge) -> AsyncChanges:
        """Like :meth:`merged_changes`, but returns an iterator for asyncio."""
        return AsyncChanges(self, self._merger(key, merge))

    def on_fold(
        self, key: Key, fold: Callable[[Dict[str, Entry]], T], callback: Callable[[T], object]
    ) -> Subscription:
        """Merges the entries of all present members under a key by your own rule.

        ``fold`` gets the entries by member id. ``callback`` gets its first result, then each that
        differs from the one before. Both run as the callbacks of :meth:`on_change` do, but not
        while the node is not synced.
        """
        for function in (fold, callback):
            if not callable(function) or inspect.iscoroutinefunction(function):
                raise TypeError(f"fold requires synchronous functions, not {function!r:.100}")
        is_listed, last = False, _ABSENT

        def update(change: Change) -> None:
            nonlocal is_listed, last
            is_listed = is_listed or change.kind == Kind.INITIAL_DONE
            if not is_listed or not self._is_synced():
                return
            try:
                entries = self.get(key)
            except errors.ClosedError:
                return
            # The node may have lost its view while the entries were read.
            if not self._is_synced():
                return
            result = fold(entries)
            if last is _ABSENT or result != last:
                last = result
                callback(result)

        kinds = Kind.ENTRIES | Kind.MEMBERS | Kind.SYNCED
        return self.on_change(update, kinds=kinds, key=key, initial=True)

    def _is_synced(self) -> bool:
        out = c_int32()
        self._library.gossip_is_synced(self._id, byref(out))
        return out.value != 0

    # ---- journals

    def append(self, key: Key, value: Value, keep: int = 0) -> int:
        """Appends an entry to a journal of this node, and returns its position.

        A journal is a list under a key, to which its member only appends. Members keep the newest
        ``keep`` entries, up to 65,536; 0 stands for 1,000. Each of them counts as a key of this
        node. A journal and an entry under the same key do not affect each other.
        """
        plain, encoded, type_url = _encoding.encode(value)
        key_encoded = key_bytes(key)
        position = c_uint64()
        function: AnyType = self._library.gossip_append
        kind: AnyType = type_url
        if type_url is None:
            function, kind = self._library.gossip_append_plain, plain
        self._open_call(
            function,
            self._id,
            key_encoded,
            len(key_encoded),
            kind,
            encoded,
            len(encoded),
            _entry_count(keep),
            byref(position),
        )
        return position.value

    def read_journal(self, member: str, key: Key, after: int = 0, most: int = 1000) -> List[Entry]:
        """Reads entries of a member's journal, oldest first, behind the position ``after``.

        The position of an entry is its ``seq``; 0 stands for the beginning. :meth:`follow` also
        waits for further entries.
        """
        who, encoded = c_text("the member's id", member), key_bytes(key)
        library = self._library
        out = c_void_p()
        try:
            status = library.gossip_journal_get(
                self._id, who, encoded, len(encoded), after, _entry_count(most), byref(out)
            )
            if status:
                raise argument_error(library, status, Kind.APPENDED, who, encoded, 0)
            packed = copy_bytes(library.gossip_entries_packed, out)
        finally:
            library.gossip_entries_free(out)
        return _packed.entries(packed)

    def delete_journal(self, key: Key) -> None:
        """Deletes a journal of this node with all its entries.

        Raises :class:`NotFoundError`, which is also a KeyError, if there is no such journal.
        """
        encoded = key_bytes(key)
        self._open_call(self._library.gossip_journal_delete, self._id, encoded, len(encoded))

    def delete_journal_seq(self, key: Key) -> int:
        """Like :meth:`delete_journal`. Returns a sequence number for :meth:`wait_held`."""
        return self._delete_by(self._library.gossip_journal_delete_seq, key)

    def follow(
        self, key: Key, after: Optional[Mapping[str, int]] = None, *, member: Optional[str] = None
    ) -> Changes:
        """Iterates over the entries of a journal: the existing ones, then new ones.

        Each entry comes once, in order, as a change of kind ``APPENDED``. A change of kind
        ``INITIAL_DONE`` follows the entries that exist. ``change.gap`` shows where entries were
        lost before they were read.

        - ``after``: where to continue, by member id: the ``seq`` of the last entry that you have
          handled. Keep it to continue after a restart, also at another node.
        - ``member``: only the journal of the member with this id; None for those of all members.
        """
        subscribe = self._subscriber(Kind.APPENDED, key, None, member, SUB_INITIAL, after)
        return Changes(self, subscribe)

    def follow_async(
        self, key: Key, after: Optional[Mapping[str, int]] = None, *, member: Optional[str] = None
    ) -> AsyncChanges:
        """Like :meth:`follow`, but returns an iterator for asyncio."""
        subscribe = self._subscriber(Kind.APPENDED, key, None, member, SUB_INITIAL, after)
        return AsyncChanges(self, subscribe)
