"""Client managers for python-socketio and Flask-SocketIO that need no Redis server.

    socketio.Server(client_manager=GossipManager(cluster="chat", secret=SECRET_KEY))
    socketio.AsyncServer(client_manager=AsyncGossipManager(cluster="chat", secret=SECRET_KEY))

``pip install cluster-gossip[socketio]`` installs the dependencies.
"""

from __future__ import annotations

import asyncio
import inspect
import json as standard_json
import logging
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from socketio import PubSubManager  # type: ignore
from socketio.async_pubsub_manager import AsyncPubSubManager  # type: ignore

from . import _green, _socketio_codec, errors
from ._backplane import (
    TIMEOUT,
    Backplane,
    log_gap,
    log_malformed,
    logger,
    setup_lock,
)
from ._feeds import AsyncChanges, Changes
from ._listeners import AsyncListener, Listener
from ._node import Node
from ._records import Change
from ._settings import takes_secrets
from ._socketio_backlog import Backlog

if TYPE_CHECKING:
    from typing import Unpack

    from ._options import Settings

__all__ = ["AsyncGossipManager", "GossipManager"]

_ROOM_CHANGES = ("enter_room", "leave_room", "close_room", "disconnect")


class _NodeClosed(BaseException):
    """Ends the framework's listener loop, which immediately retries after any Exception."""


class _Manager:
    """The parts that do not depend on the concurrency model."""

    name = "cluster-gossip"
    write_only: bool
    rooms: dict[str, Any]
    initialize: Callable[[], None]

    @takes_secrets
    def __init__(
        self,
        *,
        channel: str = "socketio",
        write_only: bool = False,
        logger: logging.Logger | None = None,
        json: Any = None,
        ordered: bool = True,
        on_gap: Callable[[], object] | None = None,
        node: Node | None = None,
        **settings: Unpack[Settings],
    ) -> None:
        if on_gap is not None and not callable(on_gap):
            raise TypeError(f"on_gap must be a function without arguments, got {on_gap!r}")
        if inspect.iscoroutinefunction(on_gap) and not isinstance(self, AsyncPubSubManager):
            raise TypeError(f"on_gap is the coroutine function {on_gap!r}: use AsyncGossipManager")
        self._on_gap = on_gap or (lambda: None)
        super().__init__(channel, write_only, logger)  # type: ignore[call-arg]
        self.json: Any = json or getattr(self, "json", standard_json)
        self._backplane = Backplane(node, settings, ordered, write_only)
        self._ordered = self._backplane.is_ordered
        self._topic = f"python-socketio:{channel}"
        # The node on which the manager listens, and whether the other servers know that.
        self._listening_node: Node | None = None
        self._accepts_clients = write_only
        self._backlog: Backlog | None = None
        # Whether clients were connected while the node was replaced.
        self._starts_with_gap = False

    def get_node(self) -> Node:
        """Returns this process's node, and opens it if necessary."""
        return self._backplane.node()

    def _needs_listener(self) -> bool:
        """Whether the manager has never listened, or its node has been replaced since."""
        return not self.write_only and self._listening_node is not self.get_node()

    def _begin_listening(self, node: Node) -> None:
        self._starts_with_gap = self._listening_node is not None and bool(self.rooms)
        self._listening_node = node
        self._backlog = Backlog(node, self._topic)
        self._accepts_clients = False

    def _backlog_ahead_of(self, runner: object) -> Backlog | None:
        """Returns the backlog that an emit of this thread, greenlet or task must not overtake."""
        if self._ordered and self.rooms and self._backlog and self._backlog.runner is not runner:
            return self._backlog
        return None

    def _awaits_callback(self, data: dict[str, Any]) -> bool:
        return bool(data.get("callback")) and self._listening_node is not None

    def _follow(self, node: Node) -> None:
        """Listens on a new node if clients are connected. Otherwise the next client does that."""
        try:
            if self.rooms and self._backplane.should_reopen(node):
                self.initialize()
        except errors.GossipError as error:
            logger.error("stopped receiving from other Socket.IO servers: %s", error)

    def _decode(self, message: Change, backlog: Backlog) -> dict[str, Any] | None:
        if backlog.advance(message):
            return None
        if message.gap:
            log_gap(message)
            return None
        try:
            return _socketio_codec.decode(self.json, message.value)
        except (ValueError, TypeError, LookupError, RecursionError) as error:
            log_malformed(message, error)
            return None


class GossipManager(_Manager, PubSubManager):  # type: ignore[misc]
    """Replaces ``socketio.RedisManager``, and takes the same arguments except the Redis options.

    - ``ordered`` makes an emit wait until the other servers have queued the event, which then
      precedes the later emits of every process. It is on by default.
    - ``on_gap`` is called without arguments when this server's clients may have missed events.
    - ``node`` is an open node to use. Otherwise the manager opens a node on first use, with the
      remaining arguments and the ``CLUSTER_GOSSIP_*`` variables. ``cluster`` is required.
    """

    _messages: Changes | None = None

    def initialize(self) -> None:
        """Starts listening, unless the manager already listens or is write-only."""
        mode = "threading" if self.write_only and self.server is None else self.server.async_mode
        if mode != "threading" and not _green.is_patched():
            raise RuntimeError(f"GossipManager requires monkey patching to work with {mode}")
        with setup_lock():
            if self._needs_listener():
                node = self.get_node()
                self._messages = Listener(node, node._listener(self._topic, False, wait_later=True))
                self._begin_listening(node)
                super().initialize()

    def pre_connect(self, *arguments: Any) -> Any:
        """Admits a client once the other servers know that this server listens."""
        self._wait_listening()
        return super().pre_connect(*arguments)

    def connect(self, *arguments: Any) -> Any:
        """Like :meth:`pre_connect`, for the versions of python-socketio that lack that hook."""
        self._wait_listening()
        return super().connect(*arguments)

    def _wait_listening(self) -> None:
        if not self._accepts_clients or self._needs_listener():
            # The server calls this only once, even if the call fails.
            self.initialize()
            self.get_node().wait_listening(TIMEOUT)
            self._accepts_clients = True

    def _publish(self, data: dict[str, Any]) -> None:
        if self._awaits_callback(data):
            self._wait_listening()
        # Includes this node, because a write-only manager may share it with a server.
        self._backplane.send(self._topic, _socketio_codec.encode(self.json, data))
        if self._ordered:
            self._backplane.wait_ordered(self._topic)
        if data.get("method") in _ROOM_CHANGES:
            self._backplane.wait_change()

    def _handle_emit(self, message: dict[str, Any]) -> None:
        if backlog := self._backlog_ahead_of(_green.current_runner()):
            backlog.wait()
        super()._handle_emit(message)

    def _report_gap(self) -> None:
        try:
            self._on_gap()
        except Exception:  # noqa: BLE001 (the listener must continue)
            logger.exception("exception in on_gap")

    def _listen(self) -> Iterator[dict[str, Any]]:
        node = self._listening_node
        messages = self._messages
        backlog = self._backlog
        assert messages is not None and node is not None and backlog is not None
        backlog.runner = _green.current_runner()
        try:
            if self._starts_with_gap:
                node.wait_listening()
                self._report_gap()
            for message in messages:
                if data := self._decode(message, backlog):
                    yield data
                elif message.gap:
                    self._report_gap()
        except errors.GossipError as error:
            logger.error("stopped receiving from other Socket.IO servers: %s", error)
        self._follow(node)
        raise _NodeClosed

    def _thread(self) -> None:
        with suppress(_NodeClosed):
            super()._thread()


class AsyncGossipManager(_Manager, AsyncPubSubManager):  # type: ignore[misc]
    """Replaces ``socketio.AsyncRedisManager``. Takes the arguments of :class:`GossipManager`."""

    _messages: AsyncChanges | None = None

    def initialize(self) -> None:
        """Starts listening, unless the manager already listens or is write-only."""
        if self._needs_listener():
            node = self.get_node()
            subscribe = node._listener(self._topic, False, wait_later=True)
            self._messages = AsyncListener(node, subscribe)
            self._begin_listening(node)
            super().initialize()

    async def pre_connect(self, *arguments: Any) -> Any:
        """Admits a client once the other servers know that this server listens."""
        await self._wait_listening()
        return await super().pre_connect(*arguments)

    async def connect(self, *arguments: Any) -> Any:
        """Like :meth:`pre_connect`, for the versions of python-socketio that lack that hook."""
        await self._wait_listening()
        return await super().connect(*arguments)

    async def _wait_listening(self) -> None:
        if not self._accepts_clients or self._needs_listener():
            self.initialize()
            await self.get_node().wait_listening_async(TIMEOUT)
            self._accepts_clients = True

    async def _publish(self, data: dict[str, Any]) -> None:
        if self._awaits_callback(data):
            await self._wait_listening()
        await self._backplane.send_async(self._topic, _socketio_codec.encode(self.json, data))
        if self._ordered:
            await self._backplane.wait_ordered_async(self._topic)
        if data.get("method") in _ROOM_CHANGES:
            await self._backplane.wait_change_async()
        # Sending rarely waits, so a loop of emits would otherwise starve the other tasks.
        await asyncio.sleep(0)

    async def _handle_emit(self, message: dict[str, Any]) -> None:
        if backlog := self._backlog_ahead_of(asyncio.current_task()):
            await backlog.wait_async()
        await super()._handle_emit(message)

    async def _report_gap(self) -> None:
        try:
            if inspect.isawaitable(result := self._on_gap()):
                await result
        except Exception:  # noqa: BLE001 (the listener must continue)
            logger.exception("exception in on_gap")

    async def _listen(self) -> AsyncIterator[dict[str, Any]]:
        node = self._listening_node
        messages = self._messages
        backlog = self._backlog
        assert messages is not None and node is not None and backlog is not None
        backlog.runner = asyncio.current_task()
        try:
            if self._starts_with_gap:
                await node.wait_listening_async()
                await self._report_gap()
            async for message in messages:
                if data := self._decode(message, backlog):
                    yield data
                elif message.gap:
                    await self._report_gap()
        except errors.GossipError as error:
            logger.error("stopped receiving from other Socket.IO servers: %s", error)
        self._follow(node)
        raise _NodeClosed

    async def _thread(self) -> None:
        with suppress(_NodeClosed):
            await super()._thread()
