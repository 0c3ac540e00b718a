"""Native resources: queues, and cleanup after a fork.

A signal handler may raise an exception, as that of Ctrl-C does. Python runs it after a call or at a
loop, so also right after a native call, before its result is used. Therefore a result that must be
freed is written to a place that outlives the exception. The handler never runs inside a function
that is written in C.
"""

from __future__ import annotations

import ctypes
import functools
import operator
import os
import weakref
from ctypes import byref, c_uint64, c_void_p
from typing import Any as AnyType
from typing import Callable, Deque, Dict, Iterator, List, NoReturn, Optional, Union

from . import _calls, _constants, _green, _green_waker, _loader, _marshal, _packed, _records, errors

#: Maximum number of events in a batch. Large enough to make the native calls of a batch cheap, and
#: small enough that no event waits long for the others.
BATCH = 256

Key = Union[str, bytes]


def new_key() -> str:
    """Returns a random key for the setting ``keys``. All members of a sealed cluster need it."""
    return _calls.gossip_key_new().decode()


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


_NO_REQUEST = c_uint64(0)


@functools.lru_cache(maxsize=None)
def _begin_function(library: ctypes.CDLL) -> Callable[[c_uint64, c_uint64], int]:
    """Returns gossip_queue_begin in its cheapest form, because it is called for each message.

    It never waits, so it can keep the GIL. Releasing the GIL would let every busy thread delay each
    message by a switch interval.
    """
    return ctypes.PyDLL(library._name, handle=library._handle).gossip_queue_begin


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
        _calls.gossip_queue_new(0, out)
        self.id: int = out.value
        self._native_id = out
        #: Reports that the next message is being handled. Requests need :meth:`begin_request`.
        self.begin_message = functools.partial(_begin_function(self.library), out, _NO_REQUEST)
        # The status of each request of the batch that was begun.
        self._begun: Dict[int, int] = {}
        survivors.add(self)

    def begin_request(self, request: int) -> bool:
        """Reports that a request is being handled. False if it has expired or was refused.

        It can be repeated after an exception, although the library answers only once.
        """
        if request not in self._begun:
            status = map(_begin_function(self.library), [self._native_id], [c_uint64(request)])
            # One step, because no Python code runs in it.
            self._begun.update(zip([request], status))
        return not self._begun[request]

    def take(self, buffer: Deque[_records.Change], timeout_ms: int, most: int = BATCH) -> bool:
        """Moves up to ``most`` changes to a buffer. Waits up to ``timeout_ms`` for the first.

        Returns False if none came in time, or if the wait ended early. If an exception comes
        meanwhile, the changes are in the buffer already, or the next call moves them.
        """
        library, batches = self.library, self._batches
        self._begun.clear()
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
                    functools.partial(_green_waker.sleep, self.id),
                )
            finally:
                if not batch.pointer:
                    batches.pop(batch, None)
            if status in (_constants.ERR_TIMEOUT, _constants.ERR_INTERRUPTED):
                return False
            if status:
                raise _marshal.error(status)
        # Each step can be repeated, so an exception may come anywhere.
        if not batch.unread:
            packed = _marshal.copy_bytes(library.gossip_events_packed, batch.pointer)
            batch.unread.append(iter(_packed.changes(packed)))
        buffer.extend(batch.unread[0])
        batches.pop(batch, None)
        return True

    def drop_batch(self) -> None:
        """Drops the batch of a :meth:`take` that has failed, so that the next one goes on."""
        self._batches.clear()

    def fd(self) -> Optional[int]:
        """Returns the queue's file descriptor, if the system has one. Never read or close it."""
        try:
            return _calls.gossip_queue_fd(self.id)
        except errors.NotSupportedError:
            return None

    def notify(self, other: Queue, tag: int, _: c_uint64) -> None:
        """A ``Subscribe`` for one event, which comes when this queue has changes or is freed."""
        _calls.gossip_queue_notify(self.id, other.id, tag)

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
