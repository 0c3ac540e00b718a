"""Errors: :class:`GossipError`, and a subclass for each status of the native library.

``GOSSIP_ERR_NOT_FOUND`` becomes :class:`NotFoundError`. The first use of a subclass creates all of
them from the library's table of statuses. If a builtin exception has the same meaning, the subclass
also derives from it, so that ``except TimeoutError`` and ``except KeyError`` work.
"""

from __future__ import annotations

import ctypes
from typing import TYPE_CHECKING, Dict, List, NamedTuple, Tuple, Type

from . import _constants, _loader


class GossipError(Exception):
    """A call failed. Base class of all errors of the native library.

    - ``status``: the number of the status in the C header.
    - ``name``: its name, for example ``"GOSSIP_ERR_TIMEOUT"``.
    - ``message``: the cause, as a sentence.
    - ``can_retry``: True if the same call may succeed later without a change by the caller.
    """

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

    def __reduce__(self) -> Tuple[object, Tuple[object, ...]]:
        # By status, because pickle cannot find the class by name: it is created at run time.
        return (make, (self.status, self.message))


# Builtin exceptions with the same meaning. Errors of other statuses derive from GossipError only.
_BUILTINS: Dict[str, Type[Exception]] = {
    "GOSSIP_ERR_INVALID_ARGUMENT": ValueError,
    "GOSSIP_ERR_INVALID_HANDLE": ValueError,
    "GOSSIP_ERR_CLOSED": RuntimeError,
    "GOSSIP_ERR_TIMEOUT": TimeoutError,
    "GOSSIP_ERR_NOT_FOUND": KeyError,
    "GOSSIP_ERR_UNKNOWN_SETTING": ValueError,
    "GOSSIP_ERR_BAD_SETTING": ValueError,
    "GOSSIP_ERR_NOT_LIVE": ValueError,
    "GOSSIP_ERR_RESERVED_KEY": ValueError,
    "GOSSIP_ERR_INVALID_KEY": ValueError,
    "GOSSIP_ERR_VALUE_TOO_LARGE": ValueError,
    "GOSSIP_ERR_WOULD_DEADLOCK": RuntimeError,
    "GOSSIP_ERR_FORKED": RuntimeError,
    "GOSSIP_ERR_BIND": OSError,
    "GOSSIP_ERR_ADVERTISE": OSError,
    "GOSSIP_ERR_WRONG_TYPE": TypeError,
    "GOSSIP_ERR_NOT_SUPPORTED": NotImplementedError,
    "GOSSIP_ERR_NO_RESOURCES": OSError,
    "GOSSIP_ERR_PANIC": RuntimeError,
    "GOSSIP_ERR_FAILED": RuntimeError,
}

# The library cannot know where a Python program should open its node.
_FORKED = (
    "The node was opened before this process was forked, and belongs to the parent. Open a node in "
    "each worker, after the fork: in post_worker_init of gunicorn, the lifespan of an ASGI app, or "
    "the target or initializer of multiprocessing. See bindings/python/servers.md."
)


class _Table(NamedTuple):
    """The subclasses of all statuses."""

    by_status: Dict[int, Type[GossipError]]
    by_name: Dict[str, Type[GossipError]]


#: The table, once it is complete.
_published: Dict[str, _Table] = {}


def _class_name(name: str) -> str:
    """Converts ``GOSSIP_ERR_NOT_FOUND`` to ``NotFoundError``."""
    words = name[len("GOSSIP_ERR_") :] if name.startswith("GOSSIP_ERR_") else name
    return "".join(word.capitalize() for word in words.split("_")) + "Error"


def _define(status: int, name: str, sentence: str) -> Type[GossipError]:
    builtin = _BUILTINS.get(name)
    bases = (GossipError,) if builtin is None else (GossipError, builtin)
    text = f"{name} ({status}): {sentence}"
    return type(_class_name(name), bases, {"__doc__": text, "__module__": __name__})


def _table() -> _Table:
    """Returns the subclasses. The first call creates them."""
    found = _published.get("table")
    if found is None:
        library = _loader.load()
        table = _Table({}, {})
        for index in range(library.gossip_status_count()):
            status = library.gossip_status_at(index)
            if status != _constants.OK:
                error = _define(status, _name(library, status), _sentence(library, status))
                table.by_status[status] = error
                table.by_name[error.__name__] = error
        # Published whole, so that each error has its subclass. If several threads create the table
        # at once, all take the first one, so that each subclass exists once.
        found = _published.setdefault("table", table)
    return found


def _name(library: ctypes.CDLL, status: int) -> str:
    text: bytes = library.gossip_status_name(status) or b""
    return text.decode()


def _sentence(library: ctypes.CDLL, status: int) -> str:
    text: bytes = library.gossip_status_text(status) or b""
    return text.decode()


def make(status: int, message: str = "") -> GossipError:
    """Creates the error of a status. Without a message, it has the library's text of the status."""
    library = _loader.load()
    name = _name(library, status)
    if status == _constants.ERR_FORKED:
        message = _FORKED
    elif not message:
        message = _sentence(library, status)
    can_retry = bool(library.gossip_status_can_retry(status))
    return _table().by_status.get(status, GossipError)(status, name, message, can_retry)


def __getattr__(name: str) -> Type[GossipError]:
    if name.endswith("Error"):
        found = _table().by_name.get(name)
        if found is not None:
            return found
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")


def __dir__() -> List[str]:
    return ["GossipError", *sorted(_table().by_name)]


if TYPE_CHECKING:
    # The same classes for type checkers and editors. A test compares them with the library's table.
    import builtins

    class InvalidArgumentError(GossipError, ValueError): ...

    class InvalidHandleError(GossipError, ValueError): ...

    class ClosedError(GossipError, RuntimeError): ...

    class TimeoutError(GossipError, builtins.TimeoutError): ...

    class NotFoundError(GossipError, KeyError): ...

    class UnknownSettingError(GossipError, ValueError): ...

    class BadSettingError(GossipError, ValueError): ...

    class NotLiveError(GossipError, ValueError): ...

    class ReservedKeyError(GossipError, ValueError): ...

    class InvalidKeyError(GossipError, ValueError): ...

    class ValueTooLargeError(GossipError, ValueError): ...

    class LimitError(GossipError): ...

    class BusyError(GossipError): ...

    class WouldDeadlockError(GossipError, RuntimeError): ...

    class ForkedError(GossipError, RuntimeError): ...

    class BindError(GossipError, OSError): ...

    class AdvertiseError(GossipError, OSError): ...

    class IdTakenError(GossipError): ...

    class LeftError(GossipError): ...

    class BannedError(GossipError): ...

    class WrongTypeError(GossipError, TypeError): ...

    class NotSupportedError(GossipError, NotImplementedError): ...

    class NoResourcesError(GossipError, OSError): ...

    class PanicError(GossipError, RuntimeError): ...

    class FailedError(GossipError, RuntimeError): ...

    class InterruptedError(GossipError): ...

    class ObserverError(GossipError): ...

    class ExcludedError(GossipError): ...

    class NotReadyError(GossipError): ...
