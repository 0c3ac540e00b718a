"""Runs blocking calls for asyncio on threads of their own."""

from __future__ import annotations

import asyncio
import threading
from typing import Callable, TypeVar

from . import _signals

T = TypeVar("T")

#: Longest time in seconds until a result is seen if the thread cannot wake the loop. That is so
#: after a forked child has closed its copy of the loop, because both share the loop's epoll.
_LOOK = 0.1


async def on_own_thread(call: Callable[[], T]) -> T:
    """Runs a call to its end, also if the caller is cancelled, and returns its result.

    Not on the default executor: its threads may all wait for what this call ends, and it drops
    calls that are cancelled before they begin. The process waits for the thread at exit.
    """
    loop = asyncio.get_running_loop()
    done: asyncio.Future[None] = loop.create_future()
    results: list[T] = []
    errors: list[BaseException] = []

    def settle() -> None:
        if not done.done():
            done.set_result(None)

    def run() -> None:
        try:
            _signals.block()
            results.append(call())
        except BaseException as error:
            errors.append(error)
        try:
            loop.call_soon_threadsafe(settle)
        except RuntimeError:
            # The loop was closed meanwhile.
            pass

    thread = threading.Thread(target=run, name="cluster-gossip-call")
    thread.start()
    while not (results or errors):
        await asyncio.wait([done], timeout=_LOOK)
    if errors:
        raise errors[0]
    return results[0]
