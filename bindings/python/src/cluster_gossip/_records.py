"""Entries, bans and changes, and the conversions for their decoders in ``_packed.py``.

All are named tuples: immutable, without an instance dictionary, and created by a single call. This
keeps the cost of a change low.
"""

from __future__ import annotations

import json
from typing import Any as AnyType
from typing import TYPE_CHECKING, Dict, List, NamedTuple, Optional, Protocol, Type, TypeVar, Union

from . import _constants, _packed_members, errors
from ._constants import ConsensusChange, Kind, MemberStatus, NodeState, ViewChange
from ._constants import VALUE_BOOL, VALUE_INT, VALUE_JSON, VALUE_TEXT
from ._member_record import Member as Member


class Any(NamedTuple):
    """A message with its type URL (``google.protobuf.Any``), for values without a Python type."""

    type_url: str
    value: bytes


class WritableMessage(Protocol):
    """What :meth:`Node.set` uses of a message class that ``protoc`` has generated."""

    DESCRIPTOR: AnyType

    def SerializeToString(self, *, deterministic: bool = ...) -> bytes:  # noqa: N802
        """Returns the message as bytes."""
        ...


#: Types of value that :meth:`Node.set` accepts. A dict or list is stored as JSON.
Value = Union[
    bytes,
    bytearray,
    memoryview,
    str,
    bool,
    int,
    float,
    Any,
    WritableMessage,
    Dict[str, AnyType],
    List[AnyType],
]
#: Types of value in entries and changes. None for changes without an entry, and outside of views
#: for a deleted entry.
if TYPE_CHECKING:
    # Only the application knows the type under a key. A union would reject `change.value["x"]`.
    ReadValue = AnyType
else:
    ReadValue = Union[bytes, str, bool, int, float, Any, Dict[str, AnyType], List[AnyType], None]


Plain = TypeVar("Plain")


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
    message = f"the entry {key!r} holds {found}, which cannot be read as {wanted.__name__}"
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
    #: Sequence number: restarts in each life of the owner, and grows with each set and delete,
    #: including those of the library. For an entry of a journal, its position.
    seq: int
    generation: int
    #: Seconds between the arrival of the entry at this node (or its set) and the read.
    age: float
    member_status: MemberStatus
    #: True if entries before this one are missing, because they have left their journal or never
    #: arrived.
    gap: bool = False

    def as_type(self, wanted: Type[Plain]) -> Plain:
        """Returns the value as an int, float, str, bool, bytes, dict or list.

        A whole number is returned as either type of numbers, because one member may write ``1`` and
        another ``0.7`` under the same key. Raises :class:`WrongTypeError`, which names the value,
        if the value has another type or a digit would be lost.
        """
        return _as_type(self.key, self.value, wanted)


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


class Roster(NamedTuple):
    """The members that keep running after a network partition, as one node saw them."""

    #: Starts at 1 and grows with each change at this node. Other nodes count differently.
    version: int
    #: Each member's entry under the ``roster_key`` setting, ordered by member id.
    entries: List[Entry]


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
        """True if earlier journal entries or messages from this member were lost."""
        return self.code == 1 and self.kind in (Kind.APPENDED, Kind.MESSAGE)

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
        if not self.kind & Kind.TOPOLOGY:
            return None
        # The kind of each member says what has happened to it.
        found = list(zip(_packed_members.kinds(self.raw), _packed_members.members(self.raw)))
        lists = [[member for kind, member in found if kind in kinds] for kinds in _OF_TOPOLOGY]
        return Topology(self.seq, self.text, *lists)

    @property
    def consensus(self) -> Optional[ConsensusChange]:
        """What happened, in changes of kind ``CONSENSUS``; otherwise None.

        ``value`` is the agreed value, unless agreement was lost.
        """
        return ConsensusChange(self.code) if self.kind & Kind.CONSENSUS else None


_OF_VIEW = Kind.ENTRY_CHANGED | Kind.ENTRY_DELETED
_WITH_ENTRY = _OF_VIEW | Kind.APPENDED | Kind.MERGED | Kind.CONSENSUS | Kind.MESSAGE
# The kinds of the members in each list of a Topology.
_OF_TOPOLOGY = (
    (0, Kind.MEMBER_JOINED),
    (Kind.MEMBER_JOINED,),
    (Kind.MEMBER_LEFT,),
    (Kind.MEMBER_BANNED,),
)


def read_value(kind: int, number: int, plain_off: int, type_url: str, raw: bytes) -> ReadValue:
    """Converts a value. The decoders themselves handle bytes, floats and no value."""
    if kind == VALUE_TEXT:
        try:
            return raw[plain_off : plain_off + number].decode()
        except UnicodeDecodeError:
            return Any(type_url, raw)
    if kind == VALUE_INT:
        return number
    if kind == VALUE_BOOL:
        return number != 0
    if kind == VALUE_JSON:
        try:
            structured: ReadValue = json.loads(raw)
            return structured
        except (ValueError, RecursionError):
            pass  # not written by the library, which checks it
    return Any(type_url, raw)
