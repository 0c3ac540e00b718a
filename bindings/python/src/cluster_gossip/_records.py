"""Entries, members and changes, and the decoder of their packed form (``docs/protocol/packed.md``).

All are named tuples: immutable, without an instance dictionary, and created by a single call. This
keeps the cost of a change low.
"""

from __future__ import annotations

import json
import struct
from typing import Any as AnyType
from typing import Dict, List, NamedTuple, Optional, Tuple, Type, TypeVar, Union

from . import _constants, errors
from ._constants import ConsensusChange, Kind, MemberStatus, NodeState, ViewChange


class Any(NamedTuple):
    """A message with its type URL (``google.protobuf.Any``), for values without a Python type."""

    type_url: str
    value: bytes


#: Types of value that :meth:`Node.set` accepts. A dict or list is stored as JSON.
Value = Union[
    bytes, bytearray, memoryview, str, bool, int, float, Any, Dict[str, AnyType], List[AnyType]
]
#: Types of value in entries and changes. None for changes without an entry, and outside of views
#: for a deleted entry.
ReadValue = Union[
    bytes, str, bool, int, float, Any, Dict[str, AnyType], List[AnyType], None
]


Plain = TypeVar("Plain", int, float, str, bool, bytes)


def _as_type(key: str, value: ReadValue, wanted: Type[Plain]) -> Plain:
    """Returns a value as ``wanted``; see :meth:`Entry.as_type`."""
    result: AnyType = value
    if {type(value), wanted} == {int, float}:
        try:
            number = int(result) if wanted is int else float(result)
        except (OverflowError, ValueError):
            number = None  # an infinity, or no number
        result = number if number == value else None
    if type(result) is wanted:
        converted: Plain = result
        return converted
    found = f"{len(value)} bytes" if isinstance(value, bytes) else f"{value!r:.100}"
    message = f"the entry {key!r} holds {found}, which is no {wanted.__name__}"
    raise errors.make(_constants.ERR_WRONG_TYPE, message)


class Entry(NamedTuple):
    """An entry, as of the time it was read."""

    #: Id of the owner, the member that writes the entry.
    member: str
    key: str
    #: bytes, str, bool, int, float, Any, or for JSON a dict or list.
    value: ReadValue
    #: Type URL of the value; empty for plain bytes.
    type_url: str
    #: The value as bytes: plain bytes as they are, other values in their protobuf encoding.
    raw: bytes
    #: Sequence number: starts at 1 in each life of the owner, and grows with each set and delete.
    #: For an entry of a journal, its position.
    seq: int
    generation: int
    #: Seconds between the arrival of the entry at this node (or its set) and the read.
    age: float
    member_status: MemberStatus
    #: True if entries before this one are missing, because they have left their journal or never
    #: arrived.
    gap: bool = False

    def as_type(self, wanted: Type[Plain]) -> Plain:
        """Returns the value as ``int``, ``float``, ``str``, ``bool`` or ``bytes``.

        A whole number is returned as either type of numbers, because one member may write ``1`` and
        another ``0.7`` under the same key. Raises :class:`WrongTypeError`, which names the value,
        if the value has another type or a digit would be lost.
        """
        return _as_type(self.key, self.value, wanted)


class Member(NamedTuple):
    """A member of the cluster, as this node saw it at the time of the read."""

    id: str
    generation: int
    #: Address at which other members reach it: ``"10.0.0.7:4711"``, ``"[::1]:4711"``.
    address: str
    status: MemberStatus
    #: True if the member is the node from which it was read.
    is_self: bool
    #: Seconds for which this node had seen the member with its status.
    status_age: float
    #: Smoothed round-trip time in seconds; None if none was measured.
    rtt: Optional[float]
    tags: Dict[str, str]
    #: Name for people, for example ``"db1/4242"`` (setting ``name``). Not unique, and may be empty.
    name: str = ""


class Ban(NamedTuple):
    """A ban in force. Several members can ban the same member id; each ban is listed."""

    #: Id of the banned member.
    member: str
    #: Id of the member that set the ban, or ``"cluster:heartbeat"`` for a missing heartbeat.
    by: str
    #: Why the ban was set; empty if its author gave no reason.
    reason: str = ""
    #: Seconds until the ban ends; None if it has no duration.
    left: Optional[float] = None


class Topology(NamedTuple):
    """The present members as one set, as a node saw them at one time."""

    #: Grows with each change of the set, at this node. Other nodes count differently.
    version: int
    #: 16 hex digits, the same at every member that sees the same members.
    hash: str
    #: Present members, this node included, ordered by id.
    members: List[Member]
    #: Those that have come since the last change of kind ``TOPOLOGY``; at first, since the
    #: subscription began. Empty for :meth:`Node.topology`.
    joined: List[Member]
    #: Members that are no longer present since then: dead, left, banned or restarted.
    left: List[Member]
    #: Banned members that the node knows.
    banned: List[Member]

    def member(self, member: str) -> Optional[Member]:
        """Returns the present member with this id."""
        return next((found for found in self.members if found.id == member), None)

    def tagged(self, name: str, value: str) -> List[Member]:
        """Returns the present members with this tag."""
        return [member for member in self.members if member.tags.get(name) == value]


class Change(NamedTuple):
    """An event of a subscription. Its kind determines which fields have a value."""

    kind: Kind
    #: Id of the member that changed or owns the entry; empty for other kinds.
    member: str
    #: Key of the entry. For a log line or warning, the part of the library that writes it.
    key: str
    value: ReadValue
    type_url: str
    raw: bytes
    seq: int
    generation: int
    #: Age in seconds, as in :class:`Entry`; for a member as ``status_age`` in :class:`Member`.
    age: float
    member_status: MemberStatus
    #: Number of changes that this one stands for, at least 1. Changes of one entry that were not
    #: read in time become one change with the latest value.
    conflated: int
    #: Level of a log line, or status number of a warning. For changes of state and topology use the
    #: properties ``state`` and ``topology``.
    code: int
    #: The event in words, for log lines, warnings, changes of state and refused entries.
    text: str
    #: The member, in changes of members.
    info: Optional[Member]
    #: Tag of the callback's subscription (``Subscription.tag``); 0 in iterators.
    tag: int

    @property
    def entry(self) -> Optional[Entry]:
        """The entry, in changes of entries; otherwise None."""
        if not self.kind & _WITH_ENTRY or not self.key:
            return None
        return Entry(
            self.member,
            self.key,
            self.value,
            self.type_url,
            self.raw,
            self.seq,
            self.generation,
            self.age,
            self.member_status,
            self.gap,
        )

    @property
    def gap(self) -> bool:
        """True if entries of the journal before this one were lost."""
        return self.kind is Kind.APPENDED and self.code == 1

    def as_type(self, wanted: Type[Plain]) -> Plain:
        """Returns the value of the entry as a type, like :meth:`Entry.as_type`."""
        return _as_type(self.key, self.value, wanted)

    @property
    def view(self) -> Optional[ViewChange]:
        """What happened to the entry, in a view's changes of entries; otherwise None."""
        return ViewChange(self.code) if self.code and self.kind & _OF_VIEW else None

    @property
    def state(self) -> Optional[NodeState]:
        """The node's new state, in changes of kind ``NODE_STATE``; otherwise None."""
        return NodeState(self.code) if self.kind & Kind.NODE_STATE else None

    @property
    def topology(self) -> Optional[Topology]:
        """The present members, in changes of kind ``TOPOLOGY``; otherwise None."""
        return topology(self.seq, self.text, self.raw) if self.kind & Kind.TOPOLOGY else None

    @property
    def consensus(self) -> Optional[ConsensusChange]:
        """What happened, in changes of kind ``CONSENSUS``; otherwise None.

        ``value`` is the agreed value, unless agreement was lost.
        """
        return ConsensusChange(self.code) if self.kind & Kind.CONSENSUS else None


# Head of a record up to plain_off. Skips the ids of node and subscription (16 bytes), because the
# tag identifies the subscription.
_HEAD = struct.Struct("<IIIiQ16xQQQqqiIIIIIII")
_DOUBLE = struct.Struct("<d")
_NUMBER_AT = 72
_KINDS: Dict[int, Kind] = {int(kind): kind for kind in Kind}
_STATUSES: Dict[int, MemberStatus] = {int(status): status for status in MemberStatus}
_MEMBERS = int(Kind.MEMBERS)
_WITH_ENTRY = Kind.ENTRY_CHANGED | Kind.ENTRY_DELETED | Kind.APPENDED | Kind.MERGED | Kind.CONSENSUS
_OF_VIEW = Kind.ENTRY_CHANGED | Kind.ENTRY_DELETED
_TOPOLOGY_KINDS = (int(Kind.MEMBER_JOINED), int(Kind.MEMBER_LEFT), int(Kind.MEMBER_BANNED))


def changes(packed: bytes) -> List[Change]:
    """Decodes a packed batch of events."""
    # Optimized for speed, like entries(): local names, and no function call for each field.
    out: List[Change] = []
    append, unpack, new = out.append, _HEAD.unpack_from, tuple.__new__
    kinds, statuses = _KINDS, _STATUSES
    at, end = 0, len(packed)
    while at < end:
        (
            size,
            head,
            kind,
            status,
            tag,
            conflated,
            seq,
            generation,
            age,
            number,
            code,
            value_kind,
            member_len,
            key_len,
            type_url_len,
            value_len,
            text_len,
            plain_off,
        ) = unpack(packed, at)
        member_at = at + head
        key_at = member_at + member_len
        value_at = key_at + key_len
        member = packed[member_at:key_at].decode()
        key = packed[key_at:value_at].decode()
        if type_url_len:
            type_url = packed[value_at : value_at + type_url_len].decode()
            value_at += type_url_len
        else:
            type_url = ""
        value_end = value_at + value_len
        raw = packed[value_at:value_end]
        text = packed[value_end : value_end + text_len].decode() if text_len else ""
        info: Optional[Member] = None
        value: ReadValue
        if value_kind == 1:
            value = raw
        elif value_kind:
            value = _value(packed, at, value_kind, number, plain_off, type_url, raw)
        else:
            value = None
            if kind & _MEMBERS:
                info = _member(member, key, generation, text, status, code, age, number, raw)
                key, raw, text = "", b"", ""
        append(
            new(
                Change,
                (
                    kinds.get(kind) or Kind(kind),
                    member,
                    key,
                    value,
                    type_url,
                    raw,
                    seq,
                    generation,
                    age / 1000.0,
                    statuses.get(status) or MemberStatus(status),
                    conflated,
                    code,
                    text,
                    info,
                    tag,
                ),
            )
        )
        # Without this check, a record of size 0 would cause an endless loop.
        if size < head:
            raise ValueError("packed record is shorter than its head")
        at += size
    return out


def entries(packed: bytes) -> List[Entry]:
    """Decodes a packed list of entries."""
    out: List[Entry] = []
    append, unpack, new, statuses = out.append, _HEAD.unpack_from, tuple.__new__, _STATUSES
    at, end = 0, len(packed)
    while at < end:
        (
            size,
            head,
            _,
            status,
            _,
            _,
            seq,
            generation,
            age,
            number,
            code,
            kind,
            nm,
            nk,
            nt,
            nv,
            _,
            plain_off,
        ) = unpack(packed, at)
        key_at = at + head + nm
        value_at = key_at + nk
        member = packed[at + head : key_at].decode()
        key = packed[key_at:value_at].decode()
        if nt:
            type_url = packed[value_at : value_at + nt].decode()
            value_at += nt
        else:
            type_url = ""
        raw = packed[value_at : value_at + nv]
        value = raw if kind == 1 else _value(packed, at, kind, number, plain_off, type_url, raw)
        member_status = statuses.get(status) or MemberStatus(status)
        append(
            new(
                Entry,
                (
                    member,
                    key,
                    value,
                    type_url,
                    raw,
                    seq,
                    generation,
                    age / 1000.0,
                    member_status,
                    code == 1,
                ),
            )
        )
        if size < head:
            raise ValueError("packed record is shorter than its head")
        at += size
    return out


def members(packed: bytes) -> List[Member]:
    """Decodes a packed list of members."""
    return [member for _, member in _members_and_kinds(packed)]


def topology(version: int, text: str, packed: bytes) -> Topology:
    """Decodes the members of a topology. The kind of each says what has happened to it."""
    found = _members_and_kinds(packed)
    of = {kind: [member for k, member in found if k == kind] for kind in _TOPOLOGY_KINDS}
    joined, left, banned = (of[kind] for kind in _TOPOLOGY_KINDS)
    present = [member for kind, member in found if kind in (0, int(Kind.MEMBER_JOINED))]
    return Topology(version, text, present, joined, left, banned)


def _members_and_kinds(packed: bytes) -> List[Tuple[int, Member]]:
    out: List[Tuple[int, Member]] = []
    at, end = 0, len(packed)
    while at < end:
        (
            size,
            head,
            kind,
            status,
            _,
            _,
            _,
            generation,
            age,
            number,
            code,
            _,
            nm,
            nk,
            nt,
            nv,
            nx,
            _,
        ) = _HEAD.unpack_from(packed, at)
        if size < head:
            raise ValueError("packed record is shorter than its head")
        name_at = at + head + nm
        tags_at = name_at + nk + nt
        member = packed[at + head : name_at].decode()
        name = packed[name_at : name_at + nk].decode()
        raw = packed[tags_at : tags_at + nv]
        address = packed[tags_at + nv : tags_at + nv + nx].decode()
        found = _member(member, name, generation, address, status, code, age, number, raw)
        out.append((kind, found))
        at += size
    return out


def _value(
    packed: bytes, at: int, kind: int, number: int, plain_off: int, type_url: str, raw: bytes
) -> ReadValue:
    if kind == 2:
        try:
            return raw[plain_off : plain_off + number].decode()
        except UnicodeDecodeError:
            return Any(type_url, raw)
    if kind == 4:
        return number
    if kind == 5:
        double: float = _DOUBLE.unpack_from(packed, at + _NUMBER_AT)[0]
        return double
    if kind == 3:
        return number != 0
    if kind == 1:
        return raw
    if kind == 0:
        return None
    if kind == 7:
        try:
            structured: ReadValue = json.loads(raw)
            return structured
        except (ValueError, RecursionError):
            pass  # not written by the library, which checks it
    return Any(type_url, raw)


def _member(
    member: str,
    name: str,
    generation: int,
    address: str,
    status: int,
    code: int,
    age: int,
    number: int,
    raw: bytes,
) -> Member:
    tags: Dict[str, str] = {}
    for line in raw.decode().split("\n"):
        tag, sign, value = line.partition("=")
        if sign:
            tags[tag] = value
    rtt = number / 1e6 if number >= 0 else None
    return Member(
        member,
        generation,
        address,
        _STATUSES.get(status) or MemberStatus(status),
        code == 1,
        age / 1000.0,
        rtt,
        tags,
        name,
    )
