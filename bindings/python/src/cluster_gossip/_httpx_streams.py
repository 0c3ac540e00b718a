"""Connections for httpx that stop waiting for a reply once their instance is lost.

A blocking read cannot be canceled, so these connections read in short intervals until the first
byte of the reply has arrived.
"""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Any

import httpcore

#: Time in seconds between two checks of whether an instance is lost.
_POLL_INTERVAL = 0.25


@dataclass(slots=True)
class Attempt:
    """One attempt to send a request to an instance."""

    #: None if the request must wait for this instance, because it cannot be repeated.
    is_lost: Callable[[], bool] | None
    has_reply: bool = False

    def intervals(self, timeout: float | None) -> Iterator[float | None]:
        """Splits a read timeout into the timeouts of several reads."""
        if self.is_lost is None:
            yield timeout
        else:
            deadline = time.monotonic() + (math.inf if timeout is None else timeout)
            while (left := deadline - time.monotonic()) > 0:
                yield min(left, _POLL_INTERVAL)
                if self.is_lost():
                    raise httpcore.ReadError("the instance's member was declared dead")
        raise httpcore.ReadTimeout("timed out")


current_attempt: ContextVar[Attempt | None] = ContextVar("current_attempt", default=None)


class _Stream(httpcore.NetworkStream):
    def __init__(self, inner: httpcore.NetworkStream) -> None:
        self._inner = inner

    def read(self, max_bytes: int, timeout: float | None = None) -> bytes:
        attempt = current_attempt.get()
        if attempt is not None and not attempt.has_reply:
            for interval in attempt.intervals(timeout):
                with suppress(httpcore.ReadTimeout):
                    data = self._inner.read(max_bytes, interval)
                    attempt.has_reply = bool(data)
                    return data
        return self._inner.read(max_bytes, timeout)

    def write(self, buffer: bytes, timeout: float | None = None) -> None:
        self._inner.write(buffer, timeout)

    def close(self) -> None:
        self._inner.close()

    def start_tls(self, *args: Any, **kwargs: Any) -> httpcore.NetworkStream:
        return _Stream(self._inner.start_tls(*args, **kwargs))

    def get_extra_info(self, info: str) -> Any:
        return self._inner.get_extra_info(info)


class _AsyncStream(httpcore.AsyncNetworkStream):
    def __init__(self, inner: httpcore.AsyncNetworkStream) -> None:
        self._inner = inner

    async def read(self, max_bytes: int, timeout: float | None = None) -> bytes:
        attempt = current_attempt.get()
        if attempt is not None and not attempt.has_reply:
            for interval in attempt.intervals(timeout):
                with suppress(httpcore.ReadTimeout):
                    data = await self._inner.read(max_bytes, interval)
                    attempt.has_reply = bool(data)
                    return data
        return await self._inner.read(max_bytes, timeout)

    async def write(self, buffer: bytes, timeout: float | None = None) -> None:
        await self._inner.write(buffer, timeout)

    async def aclose(self) -> None:
        await self._inner.aclose()

    async def start_tls(self, *args: Any, **kwargs: Any) -> httpcore.AsyncNetworkStream:
        return _AsyncStream(await self._inner.start_tls(*args, **kwargs))

    def get_extra_info(self, info: str) -> Any:
        return self._inner.get_extra_info(info)


class Backend(httpcore.NetworkBackend):
    """Wraps the TCP connections of another backend."""

    def __init__(self, inner: httpcore.NetworkBackend) -> None:
        self._inner = inner

    def connect_tcp(self, *args: Any, **kwargs: Any) -> httpcore.NetworkStream:
        return _Stream(self._inner.connect_tcp(*args, **kwargs))


class AsyncBackend(httpcore.AsyncNetworkBackend):
    """Wraps the TCP connections of another backend."""

    def __init__(self, inner: httpcore.AsyncNetworkBackend) -> None:
        self._inner = inner

    async def connect_tcp(self, *args: Any, **kwargs: Any) -> httpcore.AsyncNetworkStream:
        return _AsyncStream(await self._inner.connect_tcp(*args, **kwargs))

    async def sleep(self, seconds: float) -> None:
        await self._inner.sleep(seconds)
