"""The member record, kept apart from ``_records.py`` so that a change can decode its members."""

from __future__ import annotations

from typing import NamedTuple

from ._constants import MemberStatus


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
    rtt: float | None
    tags: dict[str, str]
    #: Name for people, for example ``"db1/4242"`` (setting ``name``). Not unique, and may be empty.
    name: str


def read_tags(lines: bytes) -> dict[str, str]:
    """Reads lines of ``name=value``."""
    tags: dict[str, str] = {}
    for line in lines.decode().split("\n"):
        tag, sign, value = line.partition("=")
        if sign:
            tags[tag] = value
    return tags
