"""Routes incoming messages to the Django Channels channels and groups of this process.

| Topic            | Listeners                         | MessagePack payload              |
| ---------------- | --------------------------------- | -------------------------------- |
| PREFIX:g:GROUP   | Processes with a channel in GROUP | ["", body]                       |
| PREFIX:c:CHANNEL | Processes that receive on CHANNEL | ["", body]                       |
| PREFIX:p:PROCESS | The process that owns the channel | [channel, body]                  |
| PREFIX:m:PROCESS | The same, for membership changes  | [is_added, group, channel]       |

A membership change is a plain message, so it keeps its place among the sender's other messages, and
survives an outage. Two more payloads have the same form:

- The request [False, group, ""] is answered once the preceding change has taken effect.
- The message [False, "", channel] reports that the channel may have joined a group too late.
"""

from __future__ import annotations

import asyncio
import os
import random
import secrets
import threading
import time
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Protocol

import msgpack  # type: ignore

from . import errors
from ._backplane import TIMEOUT, Backplane, log_gap, log_malformed, logger
from ._channel_mailbox import Mailbox, wake
from ._channel_reader import Reader, Unsubscribe
from ._node import Node
from ._records import Change

#: Seconds without a receive after which a reader is presumed gone. Channels does not tell a layer
#: that a consumer has ended, and a cancelled receive may be a mere timeout.
READER_TIMEOUT = 60.0


class Limits(Protocol):
    expiry: float
    group_expiry: float

    def get_capacity(self, channel: str) -> int: ...

    def _serialize_gap(self) -> bytes | None: ...


def pack(*fields: object) -> bytes:
    return bytes(msgpack.packb(fields))


def _unpack(message: Change, *types: type) -> list[Any] | None:
    try:
        fields = msgpack.unpackb(message.value)
        if not isinstance(fields, list) or tuple(map(type, fields)) != types:
            raise ValueError("not a channel layer message")
    except (ValueError, TypeError) as error:
        log_malformed(message, error)
        return None
    return fields


def send_to_others(node: Node, topic: str, data: bytes) -> int:
    return node.send(topic, data, no_self=True)


def send_to_one(node: Node, topic: str, data: bytes) -> int:
    return node.send(topic, data, any_one=True, no_self=True)


def send_to_one_with_grace(node: Node, topic: str, data: bytes) -> int:
    """If no other listener is reachable, queues the message for a listener that may return."""
    if send_to_one(node, topic, data):
        return 1
    members = [member for member in node.listeners_with_grace(topic) if member != node.id]
    random.shuffle(members)
    for member in members:
        # Its grace may have just ended.
        with suppress(errors.NotFoundError):
            node.send(topic, data, to=member, with_grace=True)
            return 1
    return 0


def owner_of(channel: str) -> str | None:
    """Returns "ab12" for the channel "specific.ab12!cd34", and None for a named channel."""
    head, separator, _ = channel.partition("!")
    return head.rpartition(".")[2] if separator else None


@dataclass
class Group:
    unsubscribe: Unsubscribe
    channels: set[str] = field(default_factory=set)
    #: Whether the other members know that this process listens.
    is_announced: bool = False
    last_removal: float = 0.0


class Router:
    """Thread-safe, because ``async_to_sync`` runs event loops on many threads."""

    def __init__(self, backplane: Backplane, prefix: str, limits: Limits) -> None:
        self.node, self.limits, self._prefix = backplane.node(), limits, prefix
        self._backplane = backplane
        self.pid = os.getpid()
        # Not the member ID, which may contain characters that a channel name cannot.
        self.id = secrets.token_hex(8)
        # Reentrant, because the garbage collector can end an abandoned receive at any point.
        self._lock = threading.RLock()
        self._mailboxes: dict[str, Mailbox] = {}
        self._groups: dict[str, Group] = {}
        self._last_sweep = time.monotonic()
        self._is_announced = False
        # Set once this process has channels of its own.
        self._owner_listeners: list[Unsubscribe] = []
        # By group, the reason why another process's addition failed, until that process asks.
        self._failed_additions: dict[str, errors.GossipError] = {}
        self._reader = self._start_reader()

    def topic(self, kind: str, name: str) -> str:
        return f"{self._prefix}:{kind}:{name}"

    def follow(self) -> None:
        """Moves the channels and groups to a new node, if the node was closed."""
        if not self.node.closed:
            return
        node = self._backplane.node()
        with self._lock:
            if node is self.node or not self.node.closed:
                return
            self._reader.catch_up()
            self.node = node
            self._reader = self._start_reader()
            self._is_announced = False
            if self._owner_listeners:
                for unsubscribe in self._owner_listeners:
                    unsubscribe()
                self._listen_as_owner()
            for name, group in self._groups.items():
                group.unsubscribe()
                group.unsubscribe = self._listen_to_group(name)
                group.is_announced = False
            for mailbox in self._mailboxes.values():
                _stop_listening(mailbox)
            self._put_gap(self._mailboxes)
            # Each receiver attaches its event loop to the new reader, and listens again.
            wake(self._mailboxes.values())

    async def wait_announced(self) -> None:
        """Waits until other processes can send to this process's channels."""
        if not self._is_announced:
            # Not in the constructor: only a node without listeners waits for paused workers.
            with self._lock:
                if not self._owner_listeners:
                    self._listen_as_owner()
            await self.node.wait_listening_async(TIMEOUT)
            self._is_announced = True

    def catch_up(self) -> None:
        """Delivers the messages that have arrived, so that no local operation overtakes them."""
        if self._mailboxes or self._owner_listeners:
            self._reader.catch_up()

    def put(self, channel: str, body: bytes) -> bool:
        """Queues a message in this process. Returns False if the channel is full."""
        with self._lock:
            self._sweep()
            mailbox = self._mailbox(channel)
            is_queued = mailbox.put(body)
            wake([mailbox])
            return is_queued

    def is_receiving(self, channel: str) -> bool:
        mailbox = self._mailboxes.get(channel)
        return mailbox is not None and mailbox.unsubscribe is not None

    def put_group(self, name: str, body: bytes) -> None:
        """Delivers a message to the channels that have joined a group through this process."""
        with self._lock:
            self._sweep()
            if name not in self._groups:
                return
            mailboxes, full = [], 0
            for channel in self._groups[name].channels:
                if "!" in channel or not self._forward(channel, body):
                    mailbox = self._mailboxes[channel]
                    mailboxes.append(mailbox)
                    if not mailbox.put(body):
                        mailbox.put_gap()
                        full += 1
            wake(mailboxes)
        if full:
            logger.info("%s of %s channels over capacity in group %s", full, len(mailboxes), name)

    async def receive(self, channel: str) -> bytes:
        while True:
            with self._lock:
                self._sweep()
                mailbox = self._mailbox(channel)
                mailbox.touch()
                if mailbox.unsubscribe is None and "!" not in channel:
                    mailbox.unsubscribe = self._reader.listen(
                        self.topic("c", channel), partial(self._on_named_message, channel)
                    )
                if (body := mailbox.take()) is not None:
                    return body
                waiter = asyncio.get_running_loop().create_future()
                mailbox.waiters.add(waiter)
                self._reader.attach(waiter.get_loop())
            try:
                # The waiter carries no message, so cancelling it cannot lose one.
                await waiter
            except BaseException:
                with self._lock:
                    mailbox.waiters.discard(waiter)
                    mailbox.touch(was_cancelled=True)
                raise
            self.follow()

    def add(self, name: str, channel: str) -> Group:
        with self._lock:
            self._sweep()
            if name not in self._groups:
                self._groups[name] = Group(self._listen_to_group(name))
            self._groups[name].channels.add(channel)
            mailbox = self._mailbox(channel)
            mailbox.groups.add(name)
            mailbox.touch()
            return self._groups[name]

    def discard(self, name: str, channel: str, keep_listening: bool = False) -> None:
        with self._lock:
            group = self._groups.get(name)
            if group is None or channel not in group.channels:
                return
            group.channels.remove(channel)
            self._mailboxes[channel].groups.remove(name)
            group.last_removal = time.monotonic()
            if not (group.channels or keep_listening):
                self._groups.pop(name).unsubscribe()

    def clear(self) -> None:
        self._reader.catch_up()
        with self._lock:
            for channel, mailbox in self._mailboxes.items():
                self._leave_groups(channel)
                _stop_listening(mailbox)
            # Waiting receivers continue with a new mailbox.
            wake(self._mailboxes.values())
            self._mailboxes.clear()

    def _start_reader(self) -> Reader:
        reader = Reader(self.node, self._lock, partial(self._on_closed, self.node))
        reader.start()
        return reader

    def _on_closed(self, node: Node) -> None:
        with self._lock:
            waiting = [mailbox for mailbox in self._mailboxes.values() if mailbox.waiters]
            # A receiver reopens the node when it wakes, and fails if that is impossible.
            if waiting and self._backplane.should_reopen(node):
                wake(waiting)

    def _listen_as_owner(self) -> None:
        self._owner_listeners = [
            self._reader.listen(self.topic("p", self.id), self._on_channel_message),
            self._reader.listen(self.topic("m", self.id), self._on_membership_message),
        ]
        self.node.on_request(self.topic("m", self.id), self._on_membership_request)

    def _mailbox(self, channel: str) -> Mailbox:
        if channel not in self._mailboxes:
            capacity = self.limits.get_capacity(channel)
            # The worker of a named channel has no client that could reload.
            gap = self.limits._serialize_gap() if "!" in channel else None
            self._mailboxes[channel] = Mailbox(capacity, self.limits.expiry, gap)
        return self._mailboxes[channel]

    def _listen_to_group(self, name: str) -> Unsubscribe:
        return self._reader.listen(self.topic("g", name), partial(self._on_group_message, name))

    def _on_group_message(self, name: str, message: Change) -> None:
        if fields := self._read(message, self._groups[name].channels, str, bytes):
            self.put_group(name, fields[1])

    def _on_named_message(self, channel: str, message: Change) -> None:
        if fields := self._read(message, (), str, bytes):
            self._put_or_log(channel, fields[1])

    def _on_channel_message(self, message: Change) -> None:
        if fields := self._read(message, self._mailboxes, str, bytes):
            self._put_or_log(*fields)

    def _read(self, message: Change, channels: Iterable[str], *types: type) -> list[Any] | None:
        """Returns the fields of a message, or reports a gap to the channels that it affects."""
        if not message.gap:
            return _unpack(message, *types)
        log_gap(message)
        self._put_gap(channels)
        return None

    def _put_gap(self, channels: Iterable[str]) -> None:
        mailboxes = [self._mailbox(channel) for channel in channels]
        for mailbox in mailboxes:
            mailbox.put_gap()
        wake(mailbox for mailbox in mailboxes if mailbox.unread())

    def _put_or_log(self, channel: str, body: bytes) -> None:
        if not self.put(channel, body):
            logger.warning("dropped a message, because channel %r is over capacity", channel)
            self._put_gap([channel])

    def _forward(self, channel: str, body: bytes) -> bool:
        """Passes a group message to another process that receives on a named channel, if any."""
        if self.is_receiving(channel):
            return False
        try:
            topic = self.topic("c", channel)
            return send_to_one_with_grace(self.node, topic, pack("", body)) > 0
        except errors.GossipError as error:
            logger.warning("cannot forward a group message to channel %r: %s", channel, error)
            return False

    def _on_membership_message(self, message: Change) -> None:
        if fields := self._read(message, self._mailboxes, bool, str, str):
            self._change_membership(*fields)

    def _change_membership(self, is_added: bool, name: str, channel: str) -> None:
        if not name:
            self._put_gap([channel])
        elif not is_added:
            # After an outage, an addition and more messages may be queued right behind this
            # removal. Ending the group's listener now would drop those messages.
            self.discard(name, channel, keep_listening=True)
        else:
            try:
                self.add(name, channel)
                self._failed_additions.pop(name, None)
            except errors.GossipError as error:
                logger.warning("cannot add channel %r to group %r: %s", channel, name, error)
                self._failed_additions[name] = error

    def _on_membership_request(self, request: Change) -> None:
        # This handler also gets the plain messages, which the reader handles.
        fields = _unpack(request, bool, str, str) if request.seq else None
        if fields is None:
            return
        name = fields[1]
        self._reader.catch_up()
        with self._lock:
            if error := self._failed_additions.pop(name, None):
                raise error
            group = self._groups.get(name)
        if group is not None and not group.is_announced:
            # The caller may send to the group as soon as it has the reply.
            self.node.wait_listening(TIMEOUT)
            group.is_announced = True

    def _leave_groups(self, channel: str) -> None:
        for name in list(self._mailboxes[channel].groups):
            self.discard(name, channel)

    def _sweep(self) -> None:
        """Periodically frees expired messages, and the channels that nobody reads."""
        now, limits = time.monotonic(), self.limits
        if now - self._last_sweep < min(limits.expiry, limits.group_expiry, READER_TIMEOUT):
            return
        self._last_sweep = now
        for name, group in list(self._groups.items()):
            if not group.channels and now - group.last_removal > READER_TIMEOUT:
                self._groups.pop(name).unsubscribe()
        for channel, mailbox in list(self._mailboxes.items()):
            if mailbox.waiters:
                continue
            idle = now - mailbox.last_used
            if idle > READER_TIMEOUT:
                _stop_listening(mailbox)
            if idle > limits.group_expiry or (mailbox.was_cancelled and idle > READER_TIMEOUT):
                self._leave_groups(channel)
            if not (mailbox.unread() or mailbox.groups or mailbox.unsubscribe):
                del self._mailboxes[channel]


def _stop_listening(mailbox: Mailbox) -> None:
    if mailbox.unsubscribe is not None:
        mailbox.unsubscribe()
        mailbox.unsubscribe = None
