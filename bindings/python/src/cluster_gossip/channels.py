"""A channel layer for Django Channels that needs no Redis server.

    CHANNEL_LAYERS = {
        "default": {
            "BACKEND": "cluster_gossip.channels.GossipChannelLayer",
            "CONFIG": {"cluster": "chat", "secret": SECRET_KEY},
        },
    }

``pip install cluster-gossip[channels]`` installs the dependencies.
"""

from __future__ import annotations

import asyncio
import os
import secrets
import sys
from collections.abc import Awaitable, Callable, Mapping
from re import Pattern
from typing import TYPE_CHECKING, Any

import msgpack  # type: ignore
from channels.exceptions import ChannelFull, MessageTooLarge  # type: ignore
from channels.layers import BaseChannelLayer  # type: ignore

from . import backplanes, errors
from ._backplane import TIMEOUT, Backplane, Send, logger, setup_lock
from ._channel_router import (
    Router,
    owner_of,
    pack,
    send_to_one,
    send_to_one_with_grace,
    send_to_others,
)
from ._node import Node
from ._settings import takes_secrets

if TYPE_CHECKING:
    from typing import Unpack

    from ._options import Settings

__all__ = ["GossipChannelLayer", "lifespan"]

# Layers with the same node and prefix share their channels, like layers with the same Redis.
_routers: dict[tuple[object, str], Router] = {}


class GossipChannelLayer(BaseChannelLayer):  # type: ignore[misc]
    """Sends each message directly to the workers that have a receiver for it.

    - ``ordered`` makes a send wait until its receivers have queued the message, which then precedes
      the later sends of every process. It is on by default.
    - ``gap_message`` is delivered to each consumer that may have missed messages.
    - ``prefix`` separates several layers in one cluster.
    - ``expiry`` is the TTL of an unread message, in seconds.
    - ``group_expiry`` is how long a channel that nobody reads stays in its groups, in seconds.
    - ``capacity`` limits a channel's unread messages; ``channel_capacity`` overrides it by pattern.
    - ``node`` is an open node to use. Otherwise the layer opens a node on first use, with the
      remaining arguments and the ``CLUSTER_GOSSIP_*`` variables. ``cluster`` is required.
    """

    extensions = ("groups", "flush")

    @takes_secrets
    def __init__(
        self,
        *,
        ordered: bool = True,
        gap_message: Mapping[str, Any] | None = None,
        prefix: str = "asgi",
        expiry: float = 60,
        group_expiry: float = 86400,
        # Far above the usual 100: a remote sender gets no ChannelFull, so a burst would be lost.
        capacity: int = 100_000,
        channel_capacity: Mapping[str | Pattern[str], int] | None = None,
        node: Node | None = None,
        **settings: Unpack[Settings],
    ) -> None:
        limits = {"expiry": expiry, "group_expiry": group_expiry, "capacity": capacity}
        for name, value in (*limits.items(), *(channel_capacity or {}).items()):
            if not (isinstance(value, (int, float)) and value > 0):
                raise ValueError(f"the limit {name!r} must be a positive number, got {value!r}")
        has_type = isinstance(gap_message, Mapping) and "type" in gap_message
        if gap_message is not None and not has_type:
            raise TypeError(f'gap_message must be a dictionary with a "type", got {gap_message!r}')
        self._gap_message = gap_message
        super().__init__(expiry=expiry, capacity=capacity)
        self.channel_capacity = self.compile_capacities(channel_capacity or {})
        self.prefix, self.group_expiry = prefix, group_expiry
        self._backplane = Backplane(node, settings, ordered)
        # Workers and jobs share their settings, but only asgi.py imports this module.
        self._backplane.is_web_worker = "django.core.asgi" in sys.modules
        self._cached_router: Router | None = None

    def get_node(self) -> Node:
        """Returns this process's node, and opens it if necessary."""
        return self._backplane.node()

    async def new_channel(self, prefix: str = "specific") -> str:
        """Returns the name of a new channel that only this process can receive on."""
        router = self._router()
        await router.wait_announced()
        return f"{prefix}.{router.id}!{secrets.token_hex(8)}"

    async def send(self, channel: str, message: Mapping[str, Any]) -> None:
        """Sends to a channel. Raises ChannelFull only if the channel is full in this process."""
        self.require_valid_channel_name(channel)
        router, owner, body = self._router(), owner_of(channel), self.serialize(message)
        self._catch_up()
        is_local = owner == router.id
        topic = router.topic("c", channel) if owner is None else router.topic("p", owner)
        if owner is None:
            send = send_to_one if router.is_receiving(channel) else send_to_one_with_grace
            is_local = not await self._send(topic, pack("", body), send)
            if is_local and not router.is_receiving(channel):
                text = "no worker receives on channel %r, so the message stays in this process"
                logger.warning(text, channel)
        elif not is_local:
            await self._send(topic, pack(channel, body))
        if is_local and not router.put(channel, body):
            raise ChannelFull(channel)
        await self._finish_send(topic, is_remote=not is_local)

    async def receive(self, channel: str) -> Any:
        """Waits for a channel's next message. Cancelling the wait loses no message."""
        self.require_valid_channel_name(channel)
        router = self._router()
        if owner_of(channel) not in (None, router.id):
            # The exception that channels_redis raises.
            raise AssertionError(f"cannot receive on {channel!r}: another process owns it")
        while True:
            body = await router.receive(channel)
            try:
                return self.deserialize(body)
            except (ValueError, TypeError) as error:
                logger.warning("dropped a malformed message on channel %r: %.200r", channel, error)

    async def group_add(self, group: str, channel: str) -> None:
        """Adds a channel to a group. The channel gets every message sent after this returns."""
        if not await self._ask_owner(True, group, channel):
            self._catch_up()
            joined = self._router().add(group, channel)
            if not joined.is_announced:
                await self.get_node().wait_listening_async(TIMEOUT)
                joined.is_announced = True

    async def group_discard(self, group: str, channel: str) -> None:
        """Removes a channel from a group, if it is a member."""
        if not await self._ask_owner(False, group, channel):
            self._catch_up()
            self._router().discard(group, channel)

    async def group_send(self, group: str, message: Mapping[str, Any]) -> None:
        """Sends to every channel in a group, except those that are full."""
        self.require_valid_group_name(group)
        router, body = self._router(), self.serialize(message)
        self._catch_up()
        topic = router.topic("g", group)
        receivers = await self._send(topic, pack("", body))
        router.put_group(group, body)
        await self._finish_send(topic, is_remote=receivers > 0)

    async def flush(self) -> None:
        """Discards the unread messages and group memberships of this process."""
        if self._cached_router is not None:
            self._router().clear()

    async def close(self) -> None:
        """Waits until the messages sent so far have arrived. The layer remains usable."""
        if self._cached_router is not None and not self._cached_router.node.closed:
            await self._cached_router.node.wait_sent_async(TIMEOUT)

    #: The name of :meth:`close` in channels_redis.
    close_pools = close

    def serialize(self, message: Mapping[str, Any]) -> bytes:
        """Encodes a message as MessagePack. Override both methods to use another format."""
        return bytes(msgpack.packb(message))

    def deserialize(self, message: bytes) -> Any:
        """Decodes a message. Raises ValueError or TypeError if it is malformed."""
        return msgpack.unpackb(message, strict_map_key=False)

    def _serialize_gap(self) -> bytes | None:
        return None if self._gap_message is None else self.serialize(self._gap_message)

    def _catch_up(self) -> None:
        if self._backplane.is_ordered:
            self._router().catch_up()

    async def _finish_send(self, topic: str, is_remote: bool) -> None:
        if self._backplane.is_ordered and is_remote:
            await self._backplane.wait_ordered_async(topic)
        # A send may not have waited at all, so a loop of sends could starve the other tasks.
        await asyncio.sleep(0)

    def _router(self) -> Router:
        if self._cached_router is not None and not self._cached_router.node.closed:
            return self._cached_router
        # A forked child, in which the node counts as closed, must not use its parent's channels.
        if self._cached_router is None or self._cached_router.pid != os.getpid():
            key = (self._backplane.identity, self.prefix)
            with setup_lock():
                for stale in [old for old in _routers if _is_stale(old[0], _routers[old])]:
                    del _routers[stale]
                router = _routers.get(key) or Router(self._backplane, self.prefix, self)
                # A layer that replaces another, as after override_settings, brings new limits.
                router.limits = self
                self._cached_router = _routers[key] = router
        self._cached_router.follow()
        return self._cached_router

    async def _send(self, topic: str, data: bytes, send: Send = send_to_others) -> int:
        try:
            return await self._backplane.send_async(topic, data, send)
        except errors.ValueTooLargeError as error:
            raise MessageTooLarge(str(error)) from error

    async def _ask_owner(self, is_added: bool, group: str, channel: str) -> bool:
        """Changes the membership of another process's channel. False if the channel is local."""
        self.require_valid_group_name(group)
        self.require_valid_channel_name(channel)
        router, owner = self._router(), owner_of(channel)
        if owner is None or owner == router.id:
            return False
        topic = router.topic("m", owner)
        await self._send(topic, pack(is_added, group, channel))
        try:
            await router.node.request_async(topic, pack(False, group, ""))
            return True
        except errors.NotFoundError:
            # The owner is unreachable, and gets the change when it returns. Or it has exited, which
            # is not an error, because applications often keep stale channel names.
            pass
        except errors.TimeoutError as error:
            logger.warning("channel %r did not confirm a change of %r: %s", channel, group, error)
        await self._backplane.wait_change_async()
        listeners = router.node.listeners_with_grace
        if is_added and set(listeners(topic)) - set(listeners(router.topic("g", group))):
            # Nobody queues the group's messages for the owner until it has applied the change.
            await self._send(topic, pack(False, "", channel))
        return True


def _is_stale(identity: object, router: Router) -> bool:
    """Whether no layer can use a router again. Only a node of the application is never reopened."""
    return router.pid != os.getpid() or (isinstance(identity, Node) and identity.closed)


async def lifespan(
    scope: Mapping[str, Any],
    receive: Callable[[], Awaitable[Mapping[str, Any]]],
    send: Callable[[dict[str, Any]], Awaitable[None]],
) -> None:
    """An ASGI application that opens the layers' nodes at startup, and closes them at shutdown.

    Add it to your ``ProtocolTypeRouter`` under the key ``"lifespan"``.
    """
    # Imported here, because the layer itself needs nothing of Channels but its base class.
    from channels.layers import channel_layers

    await receive()
    try:
        for alias in channel_layers.configs:
            if isinstance(layer := channel_layers[alias], GossipChannelLayer):
                layer._backplane.is_web_worker = True
                layer.get_node()
    except Exception as error:
        # A server would take an exception for a lack of lifespan support, and start anyway.
        await send({"type": "lifespan.startup.failed", "message": str(error)})
        raise
    await send({"type": "lifespan.startup.complete"})
    await receive()
    await backplanes.aclose()
    await send({"type": "lifespan.shutdown.complete"})
