"""The methods of a node for the cluster: members, waits, owners, leaders, agreement, bans."""

from __future__ import annotations

from contextlib import suppress
from typing import Dict, List, Mapping, Optional

from . import _calls, _constants, errors
from ._constants import WAIT_ANNOUNCED, WAIT_MEMBERS, WAIT_SAVED, WAIT_SYNCED, WAIT_TOPOLOGY
from ._dispatch import Callback, Subscription, dispatcher
from ._elections import Elections
from ._feeds import AsyncChanges, Changes
from ._leader import Candidacy, Lead, Quorum, election
from ._native import Key, Subscribe
from ._records import Ban, Member, Roster, Topology, Value
from ._times import Seconds, milliseconds
from ._watch import Consensus, Holders, Part, consensus, goal, held

_HEARTBEAT_TYPE = "type.googleapis.com/cluster.MemberHeartbeat"


class Members(Elections):
    """Base class of :class:`Node`."""

    def members(self, departed: bool = False) -> List[Member]:
        """Reads the present members (alive or suspect), this node included, ordered by id.

        ``departed``: include dead, departed and banned members.
        """
        return _calls.gossip_members_get(self._id, _constants.GET_DEPARTED if departed else 0)

    def wait_for_members(self, alive: int, timeout: Optional[Seconds] = None) -> None:
        """Waits until this node sees at least ``alive`` living members, itself included.

        ``timeout`` is a number of seconds or a timedelta. None waits for ever, and zero or less
        only looks. Raises :class:`TimeoutError` if it passes first; its message says what is
        missing. Raises :class:`LeftError`, :class:`BannedError` or :class:`FailedError` at once if
        the node is in that state.
        """
        goal(self, WAIT_MEMBERS, alive).wait_once(timeout)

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
        await goal(self, WAIT_MEMBERS, alive).wait_once_async(timeout)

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
        return _calls.gossip_topology_get(self._id)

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

    def next_roster(self, after: int = 0, timeout: Optional[Seconds] = None) -> Roster:
        """Waits until the roster's version differs from ``after``, and returns the roster.

        With 0, it waits until this node is admitted. Raises :class:`ExcludedError` if the node must
        stop the work that depends on the roster, and :class:`BadSettingError` without the
        ``roster_key`` setting. ``timeout`` and other errors are as in :meth:`wait_for_members`.
        """
        goal(self, _constants.WAIT_ROSTER, after).wait_once(timeout)
        return Roster(*_calls.gossip_roster(self._id))

    async def next_roster_async(self, after: int = 0, timeout: Optional[Seconds] = None) -> Roster:
        """Like :meth:`next_roster`, for asyncio."""
        await goal(self, _constants.WAIT_ROSTER, after).wait_once_async(timeout)
        return Roster(*_calls.gossip_roster(self._id))

    # ---- owners and leaders

    def owners(
        self, key: Key, count: int = 1, *, tag: Optional[str] = None, zones: bool = False
    ) -> List[Member]:
        """Returns the first ``count`` owners of a key, the same at nodes with the same members.

        ``tag`` limits them, as ``"role=web"``, and ``zones`` spreads them over zones. Raises
        :class:`NotReadyError` until the node is synced and knows ``owners_min`` owners.
        """
        flags = _constants.OWNERS_ZONES if zones else 0
        return _calls.gossip_owners(self._id, key, count, tag, flags)

    def owns(
        self, key: Key, count: int = 1, *, tag: Optional[str] = None, zones: bool = False
    ) -> bool:
        """Returns whether this node is among the :meth:`owners` of a key."""
        flags = _constants.OWNERS_ZONES if zones else 0
        return _calls.gossip_owns(self._id, key, count, tag, flags) > 0

    def owner_place(
        self, key: Key, count: int = 1, *, tag: Optional[str] = None, zones: bool = False
    ) -> int:
        """Returns this node's position among the :meth:`owners` of a key, from 1, or else 0."""
        flags = _constants.OWNERS_ZONES if zones else 0
        return _calls.gossip_owns(self._id, key, count, tag, flags)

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
        return lambda queue, *sink: _calls.gossip_owners_queue(self._id, tag, queue.id, *sink)

    def leading(
        self,
        name: str,
        *,
        quorum: Quorum = "auto",
        lease: Seconds = 3,
        timeout: Optional[Seconds] = None,
    ) -> Lead:
        """Stands as a candidate. ``with`` waits until this node leads, and resigns at its end.

        With a number as ``quorum``, fewer than twice as many candidates may run. With 0, each side
        of a partition has a leader. ``timeout`` and the errors are as in :meth:`wait_for_members`.
        When the term ends, ``async with`` cancels its task and raises :class:`LeaseLostError`.

        The block is the work of a leader job: :meth:`leave` ends the term and waits for the block,
        and never releases the lease while the block runs.

        Prefer :meth:`run_as_leader`, which campaigns again.
        """
        arguments = election(name, quorum, lease)
        return Lead(Candidacy(self, _calls.gossip_watch_leader, *arguments), name, timeout)

    def leader(self, name: str) -> Optional[Member]:
        """Returns the leader under a name, or None. A hint, because its lease may have ended."""
        return next(iter(_calls.gossip_leader(self._id, name)), None)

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
        - ``holders``: ``"all"``, ``"majority"``, ``"present"``, a number of members, or a list of
          member ids. Numbers include this node. The first two need a majority of the hosts,
          including silent hosts, so they time out on the minority side of a partition.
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
        _calls.gossip_ban_with(self._id, member, reason, milliseconds("duration", duration))

    def unban(self, member: str) -> None:
        """Lifts all bans of a member id. Does nothing if the id is not banned."""
        _calls.gossip_unban(self._id, member)

    def bans(self) -> List[Ban]:
        """Reads the bans in force, as this node knows them."""
        rows = _calls.gossip_bans_get(self._id)
        return [Ban(member, by, reason, ms / 1000 or None) for (member, by, reason, *_), ms in rows]

    def forget(self, member: str) -> None:
        """Removes a member that is dead or has left, before ``departed_grace`` is over.

        Affects only this node, and the member can return. Does nothing for an unknown id. Raises
        :class:`InvalidArgumentError` if the member is present.
        """
        _calls.gossip_forget(self._id, member)

    def set_statistic(self, name: str, value: int) -> None:
        """Sets one of this host's statistics. All members can read them with :meth:`heartbeats`.

        A host has at most 1,024 statistics, with names of 1 to 255 bytes. Changes are published at
        most once in each ``heartbeat_interval`` (a setting).
        """
        if isinstance(value, bool) or not isinstance(value, int):
            raise TypeError(f"a statistic must be an int, not {type(value).__name__}")
        if not -(1 << 63) <= value < 1 << 63:
            raise OverflowError(f"{value} does not fit in a signed 64-bit integer")
        _calls.gossip_statistic_set(self._id, name, value)

    def delete_statistic(self, name: str) -> None:
        """Deletes one of this host's statistics. Does nothing if there is none with this name."""
        _calls.gossip_statistic_delete(self._id, name)

    def heartbeats(self, *, departed: bool = False) -> Dict[str, Dict[str, int]]:
        """Reads the published statistics of all members, by member id and name.

        Members publish them under the key ``cluster:heartbeat``, as Proto.Actor's message
        ``MemberHeartbeat``. Entries of another type are left out. ``departed`` is as in
        :meth:`get`.
        """
        found: Dict[str, Dict[str, int]] = {}
        for member, entry in self.get("cluster:heartbeat", departed=departed).items():
            if entry.type_url != _HEARTBEAT_TYPE:
                continue
            # Skip invalid bytes, so that one member cannot hide the statistics of the others.
            with suppress(errors.WrongTypeError):
                rows = _calls.gossip_statistics_read(entry.raw)
                found[member] = {texts[0]: number for texts, number in rows}
        return found
