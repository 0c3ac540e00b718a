"""Callbacks: one thread for the whole process takes events from one queue and runs the callbacks.

It is a Python thread. Callbacks on a thread of the library would cost ten times as much, and would
abort the process if it exits while they run.
"""

from __future__ import annotations

import inspect
import itertools
import logging
import threading
import time
import traceback
import weakref
from collections import deque
from contextvars import copy_context
from ctypes import c_uint64
from types import CoroutineType
from typing import Callable, Deque, Dict, Optional, Self

from . import _constants, _green, _signals, errors
from ._constants import Kind
from ._loops import Reader
from ._native import Queue, Subscribe, Unique, survivors
from ._records import Change

logger = logging.getLogger("cluster_gossip")
#: Pause in seconds after each failure to read the queue, so that lasting ones do not keep a
#: processor busy.
_PAUSE = 0.1
#: Longest time in seconds that an exit or a node that has left waits for a callback, which may
#: never return.
_EXIT_WAIT = 1.0
_MESSAGE = Kind.MESSAGE

Callback = Callable[[Change], object]


def _report(text: str, *arguments: object) -> None:
    """Logs the present exception. Raises nothing, because the callbacks must go on."""
    try:
        if not _green.pass_exit_on():
            logger.exception(text, *arguments)
    except BaseException:
        try:
            # The logger has failed, and this shows both exceptions.
            traceback.print_exc()
        except BaseException:
            pass


def check_callback(callback: object, async_method: str = "changes_async") -> None:
    """Raises TypeError unless this is a plain function."""
    if not callable(callback):
        raise TypeError(f"the callback must be a function, not {type(callback).__name__}")
    if inspect.iscoroutinefunction(callback) or inspect.iscoroutinefunction(
        getattr(callback, "__call__", None)
    ):
        raise TypeError(
            f"the callback {callback!r} is a coroutine function and would never be awaited: "
            f"use {async_method}()"
        )


class Subscription(Unique):
    """A subscription with a callback, made by :meth:`Node.on_change`.

    Ends with :meth:`unsubscribe`, at the end of a ``with`` block, or when the node is closed. The
    node stays open until then, also if nothing else refers to it.
    """

    def __init__(
        self, dispatcher: Dispatcher, node: int, tag: int, callback: Callback, source: object
    ) -> None:
        self._dispatcher = dispatcher
        self._callback: Optional[Callback] = callback
        self._context = copy_context()
        # The node is about to close, so only its last warnings and log lines are passed on.
        self._is_quiet = False
        # Held while the callback runs. Reentrant, because the callback may call unsubscribe.
        self._running = threading.RLock()
        self._native_id = c_uint64()
        self._node = node
        # The node or watch, which must not be collected before the subscription ends.
        self._source = source
        #: Number of this subscription in its changes (``change.tag``).
        self.tag = tag

    @property
    def active(self) -> bool:
        """True if the callback may still be called."""
        return self._callback is not None

    def unsubscribe(self, wait: bool = True) -> None:
        """Ends the subscription and waits until its callback does not run any more.

        With ``wait=False``, or inside a callback, it does not wait: the callback may still run, but
        is not called again. Do not wait while you hold a lock that the callback needs.

        Requests that wait for the callback are refused, so that their callers can retry.
        """
        if self._native_id.value:
            # Ignore the status: the subscription may have ended with its node or an earlier call.
            self._dispatcher.queue.library.gossip_unsubscribe(self._native_id)
        self._end(wait)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.unsubscribe()

    def _end(self, wait: bool) -> None:
        """Ends the calls of the callback, once the native subscription has ended."""
        self._callback = None
        self._source = None
        self._dispatcher.forget(self.tag)
        if wait and self._dispatcher.can_be_awaited():
            with self._running:
                pass

    def _call(self, change: Change) -> None:
        """Calls the callback, if the subscription has not ended."""
        with self._running:
            callback = self._callback
            if callback is None or (self._is_quiet and change.kind not in (Kind.WARNING, Kind.LOG)):
                return
            # Only now, because a request that has begun can no longer be refused.
            if change.kind is _MESSAGE:
                if not change.seq:
                    self._dispatcher.queue.begin_message()
                elif not self._dispatcher.queue.begin_request(change.seq):
                    return
            try:
                # Each call has a context of its own, as asyncio gives one to each task.
                result = self._context.copy().run(callback, change)
                if isinstance(result, CoroutineType):
                    result.close()
                    raise TypeError("the callback returned a coroutine, which is never awaited")
            except BaseException:
                # Catch everything, so that the other callbacks of the process continue.
                _report("exception in the change callback %r", callback)


class Dispatcher:
    """The queue of all callbacks, the thread that reads it, and the subscriptions by tag."""

    def __init__(self) -> None:
        # Before the queue, because the exit runs the latest finalizer first.
        weakref.finalize(self, Dispatcher._join, weakref.ref(self))
        self.queue = Queue()
        self.reader = Reader(self.queue, runs_callbacks=True)
        # Marks the thread. Its identity would not do, because a later patch of gevent changes it.
        self._local = threading.local()
        self._subscriptions: Dict[int, Subscription] = {}
        self._taken: Deque[Change] = deque()
        self._tags = itertools.count(1)
        self._thread = threading.Thread(target=self._run, name="cluster-gossip-changes")
        try:
            # So that it does not keep the process alive. At exit, freeing the queue ends its wait.
            self._thread.daemon = True
        except RuntimeError:
            # An isolated sub-interpreter has no daemons, and joins its threads before atexit.
            getattr(threading, "_register_atexit")(self.queue.free)
        self._thread.start()

    @staticmethod
    def _join(reference: Callable[[], Optional[Dispatcher]]) -> None:
        """Waits for the thread at exit: a sub-interpreter that ends with one aborts the process."""
        current = reference()
        if current is not None and current.can_be_awaited():
            current._thread.join(_EXIT_WAIT)

    def subscribe(
        self, node: int, callback: Callback, subscribe: Subscribe, source: object
    ) -> Subscription:
        """Subscribes a callback to changes of a node. Keeps their source from being collected."""
        check_callback(callback)
        subscription = Subscription(self, node, next(self._tags), callback, source)
        # Registered first, because events may come before subscribe returns.
        self._subscriptions[subscription.tag] = subscription
        try:
            subscribe(self.queue, subscription.tag, subscription._native_id)
        except BaseException:
            # Also after an exception that came right after the native call.
            subscription.unsubscribe(wait=False)
            raise
        if not subscription.active:
            # A callback has ended the subscription before its native id was known.
            subscription.unsubscribe(wait=False)
        return subscription

    def forget(self, tag: int) -> None:
        """Removes the subscription with this tag."""
        self._subscriptions.pop(tag, None)

    def end_node(self, node: int) -> None:
        """Ends the subscriptions of a closed node, and waits until none of its callbacks runs."""
        for subscription in self._subscriptions.copy().values():
            if subscription._node == node:
                subscription._end(wait=True)

    def quiesce_node(self, node: int) -> None:
        """Starts no more callbacks of a node that has left, and lets a running one finish."""
        own = [each for each in self._subscriptions.copy().values() if each._node == node]
        for subscription in own:
            subscription._is_quiet = True
        for subscription in own if self.can_be_awaited() else ():
            if subscription._running.acquire(timeout=_EXIT_WAIT):
                subscription._running.release()

    def can_be_awaited(self) -> bool:
        """True if the thread exists in this process, and can go on while the caller waits."""
        is_current = self in _started.values()
        return is_current and not self.is_current_thread() and not _green.is_in_loop()

    def is_current_thread(self) -> bool:
        """True inside a callback."""
        return hasattr(self._local, "is_dispatcher")

    def after_fork(self) -> None:
        """Ends the work in a forked child, which may run in a callback."""
        self._subscriptions = {}
        self._taken = deque()

    def _run(self) -> None:
        self._local.is_dispatcher = True
        self._unblocked = _signals.Unblocked(_signals.block())
        has_failed = False
        while True:
            try:
                if self._deliver():
                    has_failed = False
                    continue
                return
            except BaseException:
                _report("cannot read the event queue for change callbacks")
                if has_failed:
                    # The same batch has failed twice, so give it up.
                    self.queue.drop_batch()
                has_failed = not has_failed
            time.sleep(_PAUSE)

    def _deliver(self) -> bool:
        """Waits for changes and runs their callbacks. Returns False if no more will come."""
        try:
            # After an exception some may be left.
            if not self._taken:
                self.queue.take(self._taken, -1)
        except errors.GossipError as error:
            # Expected at exit, when the queue is freed, and in a child forked by a callback.
            if error.status in (
                _constants.ERR_CLOSED,
                _constants.ERR_INVALID_HANDLE,
                _constants.ERR_FORKED,
            ):
                return False
            raise
        with self._unblocked:
            self._run_callbacks()
        return True

    def _run_callbacks(self) -> None:
        while self._taken:
            change = self._taken.popleft()
            subscription = self._subscriptions.get(change.tag)
            if subscription is None:
                continue
            if change.kind == Kind.CLOSED:
                subscription.unsubscribe(wait=False)
            else:
                subscription._call(change)


#: Names of the dispatchers: for the program's callbacks, and to wake tasks where queues have no
#: descriptor. They are separate, because a callback may wait for a task.
CALLBACKS, WAKER = "callbacks", "waker"
#: The dispatchers that have started. Not behind a lock, because a signal handler may interrupt the
#: thread that holds it.
_started: Dict[str, Dispatcher] = {}


def dispatcher(name: str = CALLBACKS) -> Dispatcher:
    """Returns a dispatcher of the process. The first call starts it."""
    found = _started.get(name)
    if found is None:
        created = Dispatcher()
        found = _started.setdefault(name, created)
        if found is not created:
            # Another thread, or a signal handler, has started one meanwhile.
            created.queue.free()
    return found


def quiesce_callbacks(node: int) -> None:
    """Lets the last callback of a node that has left finish, while it can still read the node."""
    current = _started.get(CALLBACKS)
    if current is not None:
        current.quiesce_node(node)


def end_callbacks(node: int) -> None:
    """Ends the callbacks of a closed node, and waits until none of them runs."""
    current = _started.get(CALLBACKS)
    if current is not None:
        current.end_node(node)


def callback_reader() -> Optional[Reader]:
    """Returns the reader of the callbacks' queue, if the process has one."""
    current = _started.get(CALLBACKS)
    return None if current is None else current.reader


def dispatcher_thread() -> bool:
    """True inside a callback of any node."""
    current = _started.get(CALLBACKS)
    return current is not None and current.is_current_thread()


class _Fork:
    """Resets the dispatchers in a forked child, which has no copy of their threads.

    The child starts its own when it needs them.
    """

    def after_fork(self) -> None:
        while _started:
            _started.popitem()[1].after_fork()


_fork = _Fork()
survivors.add(_fork)
