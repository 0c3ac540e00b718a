"""The base class of the library's exceptions."""

from __future__ import annotations


class GossipError(Exception):
    """A call failed. Base class of all errors of the native library.

    - ``status``: the number of the status in the C header.
    - ``name``: its name, for example ``"GOSSIP_ERR_TIMEOUT"``.
    - ``message``: the cause, as a sentence.
    - ``can_retry``: True if the same call may succeed later without a change by the caller.
    """

    __module__ = "cluster_gossip.errors"
    status: int
    name: str
    message: str
    can_retry: bool

    def __init__(self, status: int, name: str, message: str, can_retry: bool = False) -> None:
        super().__init__(status, name, message, can_retry)
        self.status = status
        self.name = name
        self.message = message
        self.can_retry = can_retry

    def __str__(self) -> str:
        return f"{self.message} ({self.name})"

    def __reduce__(self) -> tuple[object, tuple[object, ...]]:
        # OSError, a base of some subclasses, would drop arguments.
        return (type(self), (self.status, self.name, self.message, self.can_retry))
