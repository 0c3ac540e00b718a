"""Transports for httpx that send each request to an instance of the service in its URL.

    client = httpx.Client(transport=GossipTransport(node))
    client.get("http://orders/items")
    client.get("http://orders/items", extensions={"pick": {"key": user}})

A request moves to another instance if it cannot have been sent, or if it is idempotent and got no
byte in reply. ``pip install cluster-gossip[httpx]`` installs httpx too.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from typing import Any

import httpx

from ._httpx_streams import AsyncBackend, Attempt, Backend, current_attempt
from ._node import Node
from .errors import GossipError

__all__ = ["AsyncGossipTransport", "GossipTransport"]

#: In seconds. It allows for one lost SYN packet, which is sent again after 1 s.
_CONNECT_TIMEOUT = 2.0
#: A request that crashes its server must not reach every instance.
_SENDS_MAX = 3
_IDEMPOTENT = frozenset(["GET", "HEAD", "OPTIONS", "TRACE", "PUT", "DELETE", "QUERY"])
_NOT_SENT = (httpx.ConnectError, httpx.ConnectTimeout)
_BROKEN = (httpx.ReadError, httpx.WriteError, httpx.RemoteProtocolError)
_TIMED_OUT = (httpx.ReadTimeout, httpx.WriteTimeout)


class _Call:
    """Chooses the instances for one request, and decides whether it is retried."""

    def __init__(self, node: Node, request: httpx.Request) -> None:
        self._request = request
        self._service = node.service(request.url.host)
        self._options = dict(request.extensions.get("pick", {}))
        exclude = self._options.pop("exclude", None)
        self._excluded = [exclude] if isinstance(exclude, str) else list(exclude or ())
        has_fixed_body = isinstance(request.stream, httpx.ByteStream)
        self._can_repeat = request.method in _IDEMPOTENT and has_fixed_body
        self._endpoint = ""
        self._error: Exception | None = None
        self._sends = 0

    @contextmanager
    def attempt(self) -> Iterator[httpx.Request]:
        """Yields the request to send. Suppresses its error if another attempt may follow."""
        if not self._endpoint and self._is_ordinary_url():
            yield self._request
            return
        request = self._next_request()
        is_lost = partial(self._service._is_lost, self._endpoint)
        attempt = Attempt(is_lost if self._can_repeat else None)
        try:
            with current_attempt.set(attempt):
                yield request
        except _NOT_SENT as error:
            self._error = error
        except (*_BROKEN, *_TIMED_OUT) as error:
            self._error, self._sends = error, self._sends + 1
            if not self._can_repeat or attempt.has_reply or self._sends == _SENDS_MAX:
                raise

    def _next_request(self) -> httpx.Request:
        url = self._request.url
        while True:
            try:
                self._endpoint = self._service.pick(**self._options, exclude=self._excluded)
            except GossipError as error:
                # The server may have closed an idle connection, or restarted one of its workers.
                if not isinstance(self._error, _BROKEN):
                    if self._error:
                        raise self._error from self._error.__cause__
                    raise httpx.ConnectError(str(error)) from error
            self._excluded.append(self._endpoint)
            try:
                return self._addressed_to(self._endpoint)
            except (httpx.InvalidURL, httpx.UnsupportedProtocol) as error:
                self._error = httpx.ConnectError(
                    f"the endpoint {self._endpoint!r} of the service {url.host!r} cannot serve an "
                    f"{url.scheme} request: {error}"
                )

    def _is_ordinary_url(self) -> bool:
        """Does not call `pick`, because a failed pick reports the service as down."""
        host = self._request.url.host
        if self._request.url.port is not None:
            return True
        if host != "localhost" and "." not in host and ":" not in host:
            return False
        try:
            return not self._service.endpoints()
        except GossipError:
            return True

    def _addressed_to(self, endpoint: str) -> httpx.Request:
        request, url = self._request, self._request.url
        base = httpx.URL(endpoint if "://" in endpoint else f"{url.scheme}://{endpoint}")
        # An HTTPS request must never travel in plaintext.
        if base.scheme not in ("https", url.scheme):
            raise httpx.UnsupportedProtocol(f"register it with an {url.scheme}:// URL")
        prefix = base.raw_path.partition(b"?")[0].rstrip(b"/")
        headers = request.headers.copy()
        if headers.get("Host") == url.netloc.decode():
            headers["Host"] = base.netloc.decode()
        timeout = dict(request.extensions.get("timeout", {}))
        timeout["connect"] = min(timeout.get("connect") or _CONNECT_TIMEOUT, _CONNECT_TIMEOUT)
        return httpx.Request(
            request.method,
            base.copy_with(raw_path=prefix + url.raw_path),
            headers=headers,
            stream=request.stream,
            extensions={**request.extensions, "timeout": timeout},
        )


def _has_one_request_per_connection(options: dict[str, Any]) -> bool:
    """With HTTP/2, giving up on a read would also fail the requests that must not be repeated."""
    return not any(options.get(name) for name in ("http2", "proxy", "uds"))


class GossipTransport(httpx.HTTPTransport):
    """The transport for ``httpx.Client``. It takes the options of ``httpx.HTTPTransport``."""

    def __init__(self, node: Node, **options: Any) -> None:
        super().__init__(**options)
        self._node = node
        if _has_one_request_per_connection(options):
            # httpx does not pass httpcore's `network_backend` option on.
            self._pool._network_backend = Backend(self._pool._network_backend)

    def handle_request(self, request: httpx.Request) -> httpx.Response:
        call = _Call(self._node, request)
        while True:
            with call.attempt() as resolved:
                return super().handle_request(resolved)


class AsyncGossipTransport(httpx.AsyncHTTPTransport):
    """Like :class:`GossipTransport`, for ``httpx.AsyncClient``."""

    def __init__(self, node: Node, **options: Any) -> None:
        super().__init__(**options)
        self._node = node
        if _has_one_request_per_connection(options):
            self._pool._network_backend = AsyncBackend(self._pool._network_backend)

    async def handle_async_request(self, request: httpx.Request) -> httpx.Response:
        call = _Call(self._node, request)
        while True:
            with call.attempt() as resolved:
                return await super().handle_async_request(resolved)
