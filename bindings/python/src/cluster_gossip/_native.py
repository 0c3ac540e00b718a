"""Helpers for native calls: error messages, results, queues, and cleanup after a fork.

A signal handler may raise an exception, as that of Ctrl-C does. Python runs it after a call or at a
loop, so also right after a native call, before its result is used. Therefore a result that must be
freed is written to a place that outlives the exception. Before Python 3.11 the handler may run
between any two instructions, but never inside a function that is written in C.
"""

from __future__ import annotations

import ctypes
import functools
import operator
import os
import weakref
from ctypes import byref, c_int32, c_size_t, c_uint64, c_void_p
from typing import Any as AnyType
from typing import Callable, Deque, Dict, Iterator, List, Mapping, NoReturn, Optional, Union

from . import _constants, _green, _loader, _packed, _records, errors
from ._constants import Kind
from ._settings import c_text

#: Maximum number of events in a batch. Large enough to make the native calls of a batch cheap, and
#: small enough that no event waits long for the others.
BATCH = 256

Key = Union[str, bytes]


class ErrBuf:
    """Reusable buffer for the error message of a native call.

    Buffers are reused, because creating one would cost more than the call itself.

    They are not thread-local: at exit, the interpreter clears the thread-local variables of daemon
    threads, and would free the buffer of a thread that is still inside a native call. A local
    variable of the caller lives as long as the call.
    """

    __slots__ = ("address", "buffer")
    _free: List[ErrBuf] = []

    def __init__(self) -> None:
        self.buffer = ctypes.create_string_buffer(_constants.ERRBUF)
        self.address = ctypes.addressof(self.buffer)

    @classmethod
    def lend(cls) -> ErrBuf:
        """Returns an unused buffer. Return it with :meth:`give_back`."""
        # pop and append are atomic, so no two threads or signal handlers get the same buffer.
        try:
            return cls._free.pop()
        except IndexError:
            return cls()

    def give_back(self) -> None:
        """Makes the buffer available to other calls."""
        self._free.append(self)

    def error(self, status: int) -> errors.GossipError:
        """Creates the error of a status, with the message in this buffer."""
        return errors.make(status, self.buffer.value.decode("utf-8", "replace"))


def key_bytes(key: Key) -> bytes:
    """Encodes a key. The library checks whether it is valid."""
    if isinstance(key, str):
        return key.encode()
    if isinstance(key, bytes):
        return key
    raise TypeError(f"the key must be str or bytes, not {type(key).__name__}")


def copy_bytes(data: AnyType, pointer: c_void_p) -> bytes:
    """Copies the bytes of a native object."""
    length = c_size_t()
    address = data(pointer, byref(length))
    if not address:
        raise MemoryError("out of memory while copying data from the library")
    return ctypes.string_at(address, length.value)


def take(call: Callable[[AnyType], int], data: AnyType, free: AnyType) -> bytes:
    """Makes a call that returns a native object, copies its bytes, and frees the object."""
    out = c_void_p()
    try:
        check(call(byref(out)))
        return copy_bytes(data, out)
    finally:
        free(out)


def take_bytes(library: ctypes.CDLL, call: Callable[[AnyType], int]) -> bytes:
    """Makes a call that returns a ``gossip_bytes``, and returns a copy of its content."""
    return take(call, library.gossip_bytes_data, library.gossip_bytes_free)


def take_table(library: ctypes.CDLL, call: Callable[[AnyType], int], texts: int) -> List[AnyType]:
    """Makes a call that returns a ``gossip_table``. Each row is its first texts and its number."""
    table, length = c_void_p(), c_size_t()

    def text(row: int, column: int) -> str:
        address = library.gossip_table_text(table, row, column, byref(length))
        return ctypes.string_at(address, length.value).decode()

    try:
        check(call(byref(table)))
        rows, number = range(library.gossip_table_len(table)), library.gossip_table_number
        return [[*(text(row, at) for at in range(texts)), number(table, row)] for row in rows]
    finally:
        library.gossip_table_free(table)


def new_key() -> str:
    """Returns a random key for the setting ``keys``. All members of a sealed cluster need it."""
    library = _loader.load()
    return take_bytes(library, library.gossip_key_new).decode()


class Unique:
    """Base class of objects with native resources."""

    def __reduce_ex__(self, protocol: object) -> NoReturn:
        """Refuses ``copy`` and ``pickle``: a copy would free the resources of the original."""
        raise TypeError(
            f"a {type(self).__name__} cannot be copied or pickled: each process opens its own node"
        )


class _Batch:
    """The place for a native batch of events, which is freed with the last reference."""

    # No Python code runs for this: Python drops an exception, such as Ctrl-C, that comes there.
    __del__ = property(operator.attrgetter("_free"))
    # Does nothing, for a constructor that is interrupted.
    _free: Callable[[], object] = tuple

    def __init__(self, library: ctypes.CDLL) -> None:
        self.pointer = c_void_p()
        # Only the first counts, because two threads may decode the batch.
        self.unread: List[Iterator[_records.Change]] = []
        self._free = functools.partial(library.gossip_events_free, self.pointer)


def _free_queue(library: ctypes.CDLL, queue: c_uint64, batches: Dict[_Batch, None]) -> None:
    library.gossip_queue_free(queue)
    batches.clear()


class Queue(Unique):
    """A native queue of events, for any number of subscriptions."""

    def __init__(self) -> None:
        self.library = _loader.load()
        out = c_uint64()
        # The batches of running and interrupted calls, oldest first.
        self._batches: Dict[_Batch, None] = {}
        self._resources = (self.library, out, self._batches)
        self._finalizer = weakref.finalize(self, _free_queue, *self._resources)
        check(self.library.gossip_queue_new(0, byref(out)))
        self.id: int = out.value
        survivors.add(self)

    def subscribe(
        self,
        node: int,
        tag: int,
        kinds: int,
        member: Optional[str],
        key: Optional[Key],
        prefix: Optional[Key],
        flags: int,
        out: c_uint64,
        after: Optional[Mapping[str, int]] = None,
    ) -> None:
        """Subscribes the queue to changes of a node. ``out`` gets the id of the subscription.

        ``after`` has the positions behind which journals begin, by member id.
        """
        if key is not None and prefix is not None:
            raise ValueError("pass either key or prefix, not both")
        wanted: Optional[bytes] = None
        if key is not None:
            wanted = key_bytes(key)
        elif prefix is not None:
            wanted = key_bytes(prefix)
            flags |= _constants.SUB_PREFIX
        member_text = None if member is None else c_text("the member's id", member)
        length = len(wanted or b"")
        lines = "".join(f"{operator.index(at)} {who}\n" for who, at in (after or {}).items())
        positions = c_text("the positions", lines)
        errbuf = ErrBuf.lend()
        status = self.library.gossip_subscribe_queue_with(
            node,
            kinds,
            member_text,
            wanted,
            length,
            flags,
            positions,
            self.id,
            tag,
            byref(out),
            errbuf.address,
            _constants.ERRBUF,
        )
        error = errbuf.error(status) if status else None
        errbuf.give_back()
        if error is not None:
            raise error

    def merge(self, node: int, key: Key, merge: int) -> None:
        """Subscribes the queue to the merged value of a key."""
        encoded = key_bytes(key)
        errbuf = ErrBuf.lend()
        status = self.library.gossip_merge_queue(
            node,
            encoded,
            len(encoded),
            merge,
            self.id,
            0,
            byref(c_uint64()),
            errbuf.address,
            _constants.ERRBUF,
        )
        error = errbuf.error(status) if status else None
        errbuf.give_back()
        if error is not None:
            raise error

    def take(self, buffer: Deque[_records.Change], timeout_ms: int, most: int = BATCH) -> bool:
        """Moves up to ``most`` changes to a buffer. Waits up to ``timeout_ms`` for the first.

        Returns False if none came in time, or if the wait ended early. If an exception comes
        meanwhile, the changes are in the buffer already, or the next call moves them.
        """
        library, batches = self.library, self._batches
        for batch in list(batches):
            if batch.pointer:
                break
        else:
            # Each call has a batch of its own, because two threads may call.
            batch = _Batch(library)
            try:
                batches[batch] = None
                status = _green.wait(
                    lambda ms: library.gossip_queue_take(self.id, most, ms, byref(batch.pointer)),
                    timeout_ms,
                )
            finally:
                if not batch.pointer:
                    batches.pop(batch, None)
            if status in (_constants.ERR_TIMEOUT, _constants.ERR_INTERRUPTED):
                return False
            check(status)
        # Each step can be repeated, so an exception may come anywhere.
        if not batch.unread:
            packed = copy_bytes(library.gossip_events_packed, batch.pointer)
            batch.unread.append(iter(_packed.changes(packed)))
        buffer.extend(batch.unread[0])
        batches.pop(batch, None)
        return True

    def drop_batch(self) -> None:
        """Drops the batch of a :meth:`take` that has failed, so that the next one goes on."""
        self._batches.clear()

    def fd(self) -> Optional[int]:
        """Returns the queue's file descriptor, if the system has one. Never read or close it."""
        out = c_int32()
        status = self.library.gossip_queue_fd(self.id, byref(out))
        if status == _constants.ERR_NOT_SUPPORTED:
            return None
        check(status)
        return out.value

    def notify(self, other: Queue, tag: int, _: c_uint64) -> None:
        """A ``Subscribe`` for one event, which comes when this queue has changes or is freed."""
        check(self.library.gossip_queue_notify(self.id, other.id, tag))

    def free(self) -> None:
        """Frees the queue. Ends its subscriptions and a waiting :meth:`take` of another thread.

        A second call does nothing.
        """
        if self._finalizer.alive:
            # Called first, so that a call that is interrupted can be repeated. At exit a finalizer
            # does nothing when it is called.
            _free_queue(*self._resources)
            self._finalizer.detach()

    def after_fork(self) -> None:
        # The native queue belongs to the parent, so the child must not free it.
        self._finalizer.detach()


#: Subscribes a queue with a tag. The third argument gets the id of the subscription.
Subscribe = Callable[[Queue, int, c_uint64], None]


def check(status: int) -> None:
    """Raises the error of a status, if it is not OK."""
    if status:
        raise errors.make(status)


def argument_error(
    library: ctypes.CDLL,
    status: int,
    kinds: int,
    member: Optional[bytes],
    key: Optional[bytes],
    flags: int,
) -> errors.GossipError:
    """Creates the error of a call without an error buffer. Names the argument that is wrong."""
    errbuf = ErrBuf.lend()
    found = library.gossip_filter_check(
        kinds, member, key, len(key or b""), flags, errbuf.address, _constants.ERRBUF
    )
    error = errbuf.error(status) if found == status else errors.make(status)
    errbuf.give_back()
    return error


def subscription_kinds(kinds: Optional[Union[Kind, int]]) -> int:
    """Returns the mask of kinds; all kinds of entry changes for None."""
    if kinds is None:
        return int(Kind.ENTRIES)
    mask = operator.index(kinds)
    if not 0 <= mask < 1 << 32:
        raise ValueError(f"{mask} is not a valid Kind mask")
    return mask


class _Survivors:
    """Objects with native resources, whose ``after_fork`` runs in each forked child."""

    def __init__(self) -> None:
        self._objects: weakref.WeakSet[AnyType] = weakref.WeakSet()
        if hasattr(os, "register_at_fork"):
            os.register_at_fork(after_in_child=self._after_fork)

    def add(self, owner: AnyType) -> None:
        """Registers an object: each forked child calls ``owner.after_fork()``.

        That method must not take a lock, because its holder may not exist in the child.
        """
        self._objects.add(owner)

    def discard(self, owner: AnyType) -> None:
        """Forgets an object that has freed its resources.

        Otherwise its collection runs a callback, in which Python ignores an exception such as that
        of Ctrl-C.
        """
        self._objects.discard(owner)

    def _after_fork(self) -> None:
        for owner in list(self._objects):
            owner.after_fork()


survivors = _Survivors()
