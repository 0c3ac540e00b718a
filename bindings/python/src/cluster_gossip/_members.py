"""The methods of a node for the cluster: members, waits, owners, leaders, agreement, bans."""

from __future__ import annotations

import operator
from ctypes import c_size_t
from functools import lru_cache
from typing import Any as AnyType
from typing import Callable, Dict, List, Mapping, Optional, Tuple

from . import _constants, _heartbeat, _packed, errors
from ._constants import WAIT_ANNOUNCED, WAIT_MEMBERS, WAIT_SAVED, WAIT_SYNCED, WAIT_TOPOLOGY
from ._dispatch import Callback, Subscription, dispatcher
from ._elections import Elections
from ._feeds import AsyncChanges, Changes
from ._leader import Candidacy, Lead, Quorum, election
from ._native import Key, Subscribe, check, key_bytes, take, take_table
from ._open_node import COUNT_MAX
from ._records import Ban, Member, Topology, Value
from ._settings import c_text
from ._times import Seconds, ttl_in_ms
from ._watch import Consensus, Holders, Part, consensus, goal, held


def _member_count(alive: int, what: str = "the member count") -> int:
    count = operator.index(alive)
    if not 0 <= count <= COUNT_MAX:
        raise ValueError(f"{what} must be between 0 and {COUNT_MAX}, not {count}")
    return count


def _choice(count: int, tag: Optional[str], zones: bool) -> Tuple[int, Optional[bytes], int]:
    """Checks and encodes the arguments that choose owners."""
    # Before the cache, whose error for a dict or a list names no argument.
    if tag is not None and not isinstance(tag, str):
        raise TypeError(
            f"tag must be a str or None, not the {type(tag).__name__} {tag!r:.100}: "
            'pass one tag as "name=value", such as "role=web"'
        )
    try:
        number = operator.index(count)
    except TypeError:
        raise TypeError(
            f"count must be an int, not the {type(count).__name__} {count!r:.100}: "
            'pass the number of owners, and a tag as tag="role=web"'
        ) from None
    return _encode_choice(number, tag, bool(zones))


@lru_cache  # Hosts call owns for each request, with few different choices.
def _encode_choice(count: int, tag: Optional[str], zones: bool) -> Tuple[int, Optional[bytes], int]:
    if not 1 <= count <= COUNT_MAX:
        raise errors.make(
            _constants.ERR_INVALID_ARGUMENT,
            f"count must be between 1 and {COUNT_MAX}, not {count}: pass the number of owners",
        )
    text = None if tag is None else c_text("the tag", tag)
    return count, text, _constants.OWNERS_ZONES if zones else 0


class Members(Elections):
    """Base class of :class:`Node`."""

    def members(self, departed: bool = False) -> List[Member]:
        """Reads the present members (alive or suspect), this node included, ordered by id.

        ``departed``: include dead, departed and banned members.
        """
        flags = _constants.GET_DEPARTED if departed else 0
        return self._read_members(
            lambda out: self._library.gossip_members_get(self._id, flags, out)
        )

    def _read_members(self, call: Callable[[AnyType], int]) -> List[Member]:
        library = self._library
        return _packed.members(
            take(call, library.gossip_members_packed, library.gossip_members_free)
        )

    def wait_for_members(self, alive: int, timeout: Optional[Seconds] = None) -> None:
        """Waits until this node sees at least ``alive`` living members, itself included.

        ``timeout`` is a number of seconds or a timedelta. None waits for ever, and zero or less
        only looks. Raises :class:`TimeoutError` if it passes first; its message says what is
        missing. Raises :class:`LeftError`, :class:`BannedError` or :class:`FailedError` at once if
        the node is in that state.
        """
        goal(self, WAIT_MEMBERS, _member_count(alive)).wait_once(timeout)

    def wait_synced(self, timeout: Optional[Seconds] = None) -> None:
        """Waits until this node's view is complete.

        The view is complete when it has matched the view of a synced member, or when the node has
        bootstrapped a new cluster. ``timeout`` and the errors are as in :meth:`wait_for_members`.
        """
        goal(self, WAIT_SYNCED).wait_once(timeout)

    @property
    def is_synced(self) -> bool:
        """True if the node is synced and can take part: :meth:`wait_synced` would succeed now."""
        status: int = self._library.gossip_wait_synced(self._id, 0)
        if status == _constants.ERR_FORKED:
            raise errors.make(status)
        return status == _constants.OK

    async def wait_for_members_async(self, alive: int, timeout: Optional[Seconds] = None) -> None:
        """Like :meth:`wait_for_members`, for asyncio."""
        await goal(self, WAIT_MEMBERS, _member_count(alive)).wait_once_async(timeout)

    async def wait_synced_async(self, timeout: Optional[Seconds] = None) -> None:
        """Like :meth:`wait_synced`, for asyncio."""
        await goal(self, WAIT_SYNCED).wait_once_async(timeout)

    def wait_announced(self, timeout: Optional[Seconds] = None) -> None:
        """Waits until all present members have seen this node's current weight, tags and name.

        To drain a node, set its ``weight`` to 0 and wait here: afterwards no member assigns a key
        to it. ``timeout`` and the errors are as in :meth:`wait_for_members`.
        """
        goal(self, WAIT_ANNOUNCED).wait_once(timeout)

    async def wait_announced_async(self, timeout: Optional[Seconds] = None) -> None:
        """Like :meth:`wait_announced`, for asyncio."""
        await goal(self, WAIT_ANNOUNCED).wait_once_async(timeout)

    def wait_saved(self, timeout: Optional[Seconds] = None) -> None:
        """Waits until the shared values that this node holds now are in its ``shared_file``.

        Without this call, the node saves shortly after each change, and when it leaves or closes.
        Raises :class:`NoResourcesError` if the save fails, as on a full disk, and
        :class:`BadSettingError` if the node has no file. ``timeout`` is as in
        :meth:`wait_for_members`.
        """
        goal(self, WAIT_SAVED).wait_once(timeout)

    async def wait_saved_async(self, timeout: Optional[Seconds] = None) -> None:
        """Like :meth:`wait_saved`, for asyncio."""
        await goal(self, WAIT_SAVED).wait_once_async(timeout)

    def topology(self) -> Topology:
        """Reads the present members as one set, with a version and a hash.

        Never older than a change of kind ``TOPOLOGY`` that you have received.
        """
        library = self._library
        packed = take(
            lambda out: library.gossip_topology_get(self._id, out),
            library.gossip_topology_packed,
            library.gossip_topology_free,
        )
        topology = _packed.changes(packed)[0].topology
        assert topology is not None, "the record is one of a topology"
        return topology

    def wait_topology(self, topology: Topology, timeout: Optional[Seconds] = None) -> None:
        """Waits until the present members differ from those of ``topology``.

        Use it to end work that is only right for these members. ``timeout`` and the errors are as
        in :meth:`wait_for_members`.
        """
        goal(self, WAIT_TOPOLOGY, topology.version).wait_once(timeout)

    async def wait_topology_async(
        self, topology: Topology, timeout: Optional[Seconds] = None
    ) -> None:
        """Like :meth:`wait_topology`, for asyncio."""
        await goal(self, WAIT_TOPOLOGY, topology.version).wait_once_async(timeout)

    # ---- owners and leaders

    def owners(
        self, key: Key, count: int = 1, *, tag: Optional[str] = None, zones: bool = False
    ) -> List[Member]:
        """Returns the first ``count`` owners of a key, the same at nodes with the same members.

        ``tag`` limits them, as ``"role=web"``, and ``zones`` spreads them over zones. Raises
        :class:`NotReadyError` until the node is synced and knows ``owners_min`` owners.
        """
        data, how, read = key_bytes(key), _choice(count, tag, zones), self._library.gossip_owners
        return self._read_members(
            lambda out: self._explain_owners(read(self._id, data, len(data), *how, out), how)
        )

    def owns(
        self, key: Key, count: int = 1, *, tag: Optional[str] = None, zones: bool = False
    ) -> bool:
        """Returns whether this node is among the :meth:`owners` of a key."""
        data, how, place = key_bytes(key), _choice(count, tag, zones), c_size_t()
        if status := self._library.gossip_owns(self._id, data, len(data), *how, place):
            check(self._explain_owners(status, how))
        return place.value > 0

    def _explain_owners(self, status: int, how: Tuple[object, ...]) -> int:
        """Raises the error with its cause. Returns the status if the cause has gone meanwhile."""
        if status:
            self._open_call(self._library.gossip_owners_check, self._id, *how)
        return status

    def on_owners_change(self, callback: Callback, *, tag: Optional[str] = None) -> Subscription:
        """Calls a callback when the node is synced, and whenever :meth:`owners` may differ."""
        return dispatcher().subscribe(self._id, callback, self._owners_subscriber(tag), self)

    def owners_changes(self, *, tag: Optional[str] = None) -> Changes:
        """Like :meth:`on_owners_change`, but returns an iterator."""
        return Changes(self, self._owners_subscriber(tag))

    def owners_changes_async(self, *, tag: Optional[str] = None) -> AsyncChanges:
        """Like :meth:`on_owners_change`, but returns an iterator for asyncio."""
        return AsyncChanges(self, self._owners_subscriber(tag))

    def _owners_subscriber(self, tag: Optional[str]) -> Subscribe:
        how, start = _choice(1, tag, False), self._library.gossip_owners_queue
        node, explain = self._id, self._explain_owners
        return lambda queue, at, out: check(explain(start(node, how[1], queue.id, at, out), how))

    def leading(
        self,
        name: str,
        *,
        quorum: Quorum = 0,
        lease: Seconds = 3,
        timeout: Optional[Seconds] = None,
    ) -> Lead:
        """Stands as a candidate. ``with`` waits until this node leads, and resigns at its end.

        There are never two leaders while fewer than twice ``quorum`` candidates run. With 0, each
        side of a partition has one. ``timeout`` and the errors are as in :meth:`wait_for_members`.
        When the term ends, ``async with`` cancels its task and raises :class:`LeaseLostError`.

        Prefer :meth:`run_as_leader`, which campaigns again and defaults to ``quorum="auto"``.
        """
        arguments = election(name, quorum, lease)
        return Lead(Candidacy(self, self._library.gossip_watch_leader, *arguments), name, timeout)

    def leader(self, name: str) -> Optional[Member]:
        """Returns the leader under a name, or None. A hint, because its lease may have ended."""
        text, read = c_text("the name", name), self._library.gossip_leader
        try:
            found = self._read_members(lambda out: read(self._id, text, len(text), out))
        except errors.InvalidArgumentError as error:
            message = f"the name must be 1 to 242 bytes long, not {len(text)}"
            raise errors.make(error.status, message) from None
        return found[0] if found else None

    # ---- agreement and delivery

    def consensus(
        self,
        key: Key,
        field: Optional[str] = None,
        *,
        part: Optional[Part] = None,
        also: Optional[Mapping[str, Optional[str]]] = None,
        min_members: int = 0,
        tag: Optional[str] = None,
    ) -> Consensus:
        """Watches whether all members agree on the value under a key, or on a part of it.

        Alive and suspected members count, this node included; leaving and banned members do not.
        All that count must have the entry.

        - ``field``: a field of the protobuf message, by field numbers: ``"1.3"`` is field 3 of the
          message in field 1. Fields agree only if they are equal under every schema; see
          ``docs/agreement.md``.
        - ``part``: a function that returns the part of an entry as bytes; None if it has none. It
          is called once for each new entry, on the thread for callbacks.
        - ``also``: other keys that must agree with this one, each with a field or None, for
          example ``{"cluster:topology": "1"}``.
        - ``min_members``: there is no agreement between fewer members.
        - ``tag``: only members with this tag count, as ``"role=web"``.
        """
        return consensus(self, key, field, part, also, min_members, tag)

    def topology_consensus(self, *, min_members: int = 0, tag: Optional[str] = None) -> Consensus:
        """Watches whether all members see the same members as this node.

        In clusters with more members than the setting ``topology_members``, waiting raises
        :class:`LimitError`.
        """
        return consensus(self, None, None, None, None, min_members, tag)

    def wait_held(
        self, seq: int, holders: Holders = "all", timeout: Optional[Seconds] = None
    ) -> None:
        """Waits until members hold the entry that :meth:`set` has written with number ``seq``.

        - ``seq`` may also come from :meth:`delete_seq`, :meth:`append` or
          :meth:`delete_journal_seq`. A newer version of the entry counts too.
        - ``holders``: ``"all"``, ``"majority"``, a number of members, or a list of member ids.
          Numbers include this node. A majority is one of the present members, and no quorum: a
          node that is cut off is soon its own majority. Pass a number for a quorum.
        - ``timeout``: as in :meth:`wait_for_members`. The message of :class:`TimeoutError` names
          members that are not proven to hold the entry.

        Raises :class:`NotFoundError` if a member in a list is unknown, banned or has left, and
        :class:`LimitError` if too many members refuse the entry.
        """
        held(self, seq, holders).wait_once(timeout)

    async def wait_held_async(
        self, seq: int, holders: Holders = "all", timeout: Optional[Seconds] = None
    ) -> None:
        """Like :meth:`wait_held`, for asyncio."""
        await held(self, seq, holders).wait_once_async(timeout)

    def set_and_wait(
        self,
        key: Key,
        value: Value,
        holders: Holders = "all",
        timeout: Optional[Seconds] = None,
    ) -> int:
        """Sets an entry and waits until members hold it: :meth:`set`, then :meth:`wait_held`.

        The entry is set also if the wait fails. Returns the sequence number.
        """
        seq = self.set(key, value)
        self.wait_held(seq, holders, timeout)
        return seq

    # ---- bans, statistics

    def ban(self, member: str, reason: str = "", duration: Optional[Seconds] = None) -> None:
        """Bans a member id from the cluster, for a duration or until a member lifts the ban.

        The ban applies to all lives of the id, at every member that learns of it, and outlives the
        member that set it. The banned member's entries are hidden, and its :meth:`set` raises
        :class:`BannedError`. A ban stops faulty members, not hostile ones, because every member can
        lift it.

        All members can read the ``reason``: at most 255 bytes without control characters. The ban
        replaces this node's earlier ban of the id.
        """
        self._open_call(
            self._library.gossip_ban_with,
            self._id,
            c_text("the member's id", member),
            c_text("the reason", reason),
            0 if duration is None else ttl_in_ms(duration, "the duration of a ban"),
        )

    def unban(self, member: str) -> None:
        """Lifts all bans of a member id. Does nothing if the id is not banned."""
        self._open_call(self._library.gossip_unban, self._id, c_text("the member's id", member))

    def bans(self) -> List[Ban]:
        """Reads the bans in force, as this node knows them."""
        library = self._library
        rows = take_table(library, lambda out: library.gossip_bans_get(self._id, out), 3)
        return [Ban(member, by, reason, ms / 1000 or None) for member, by, reason, ms in rows]

    def forget(self, member: str) -> None:
        """Removes a member that is dead or has left, before ``departed_grace`` is over.

        Affects only this node, and the member can return. Does nothing for an unknown id. Raises
        :class:`InvalidArgumentError` if the member is present.
        """
        self._open_call(self._library.gossip_forget, self._id, c_text("the member's id", member))

    def set_statistic(self, name: str, value: int) -> None:
        """Sets one of this host's statistics. All members can read them with :meth:`heartbeats`.

        A host has at most 1,024 statistics, with names of 1 to 255 bytes. Changes are published at
        most once in each ``heartbeat_interval`` (a setting).
        """
        if isinstance(value, bool) or not isinstance(value, int):
            raise TypeError(f"a statistic must be an int, not {type(value).__name__}")
        if not -(1 << 63) <= value < 1 << 63:
            raise OverflowError(f"{value} does not fit in a signed 64-bit integer")
        self._open_call(
            self._library.gossip_statistic_set,
            self._id,
            c_text("the statistic's name", name),
            value,
        )

    def delete_statistic(self, name: str) -> None:
        """Deletes one of this host's statistics. Does nothing if there is none with this name."""
        self._open_call(
            self._library.gossip_statistic_delete, self._id, c_text("the statistic's name", name)
        )

    def heartbeats(self, *, departed: bool = False) -> Dict[str, Dict[str, int]]:
        """Reads the published statistics of all members, by member id and name.

        Members publish them under the key ``cluster:heartbeat``, as Proto.Actor's message
        ``MemberHeartbeat``. Entries of another type are left out. ``departed`` is as in
        :meth:`get`.
        """
        found: Dict[str, Dict[str, int]] = {}
        for member, entry in self.get(_heartbeat.KEY, departed=departed).items():
            if entry.type_url != _heartbeat.TYPE_URL:
                continue
            statistics = _heartbeat.read(self._library, entry.raw)
            # Skip invalid bytes, so that one member cannot hide the statistics of the others.
            if statistics is not None:
                found[member] = statistics
        return found
