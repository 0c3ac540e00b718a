"""Routes incoming messages to the Django Channels channels and groups of this process.

| Topic            | Listeners                         | MessagePack payload              |
| ---------------- | --------------------------------- | -------------------------------- |
| PREFIX:g:GROUP   | Processes with a channel in GROUP | ["", body]                       |
| PREFIX:c:CHANNEL | Processes that receive on CHANNEL | ["", body]                       |
| PREFIX:p:PROCESS | The process that owns the channel | [channel, body]                  |
| PREFIX:m:PROCESS | The same, for membership requests | [is_added, group, channel]       |
"""

from __future__ import annotations

import asyncio
import os
import secrets
import threading
import time
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Callable, Protocol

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
        self._unsubscribe: Unsubscribe | None = None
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
            if self._unsubscribe is not None:
                self._unsubscribe()
                self._listen_as_owner()
            for name, group in self._groups.items():
                group.unsubscribe()
                group.unsubscribe = self._listen(self.topic("g", name), self.put_group, name)
                group.is_announced = False
            for mailbox in self._mailboxes.values():
                _stop_listening(mailbox)
            # Each receiver attaches its event loop to the new reader, and listens again.
            wake(self._mailboxes.values())

    async def wait_announced(self) -> None:
        """Waits until other processes can send to this process's channels."""
        if not self._is_announced:
            # Not in the constructor: only a node without listeners waits for paused workers.
            with self._lock:
                if self._unsubscribe is None:
                    self._listen_as_owner()
            await self.node.wait_listening_async(TIMEOUT)
            self._is_announced = True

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
            mailboxes = [
                self._mailboxes[channel]
                for channel in self._groups[name].channels
                if "!" in channel or not self._forward(channel, body)
            ]
            full = sum(not mailbox.put(body) for mailbox in mailboxes)
            wake(mailboxes)
        if full:
            logger.info("%s of %s channels over capacity in group %s", full, len(mailboxes), name)

    async def receive(self, channel: str) -> bytes:
        while True:
            self.follow()
            with self._lock:
                self._sweep()
                mailbox = self._mailbox(channel)
                mailbox.touch()
                if mailbox.unsubscribe is None and "!" not in channel:
                    mailbox.unsubscribe = self._listen(
                        self.topic("c", channel), self._put_or_log, channel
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

    def add(self, name: str, channel: str) -> Group:
        with self._lock:
            self._sweep()
            if name not in self._groups:
                unsubscribe = self._listen(self.topic("g", name), self.put_group, name)
                self._groups[name] = Group(unsubscribe)
            self._groups[name].channels.add(channel)
            mailbox = self._mailbox(channel)
            mailbox.groups.add(name)
            mailbox.touch()
            return self._groups[name]

    def discard(self, name: str, channel: str) -> None:
        with self._lock:
            group = self._groups.get(name)
            if group is None or channel not in group.channels:
                return
            group.channels.remove(channel)
            self._mailboxes[channel].groups.remove(name)
            if not group.channels:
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
        self._unsubscribe = self._listen(self.topic("p", self.id), self._put_or_log)
        self.node.on_request(self.topic("m", self.id), self._on_membership_request)

    def _mailbox(self, channel: str) -> Mailbox:
        if channel not in self._mailboxes:
            capacity = self.limits.get_capacity(channel)
            self._mailboxes[channel] = Mailbox(capacity, self.limits.expiry)
        return self._mailboxes[channel]

    def _listen(
        self, topic: str, deliver: Callable[[str, bytes], None], name: str = ""
    ) -> Unsubscribe:
        return self._reader.listen(topic, partial(_on_message, deliver, name))

    def _put_or_log(self, channel: str, body: bytes) -> None:
        if not self.put(channel, body):
            logger.warning("dropped a message, because channel %r is over capacity", channel)

    def _forward(self, channel: str, body: bytes) -> bool:
        """Passes a group message to another process that receives on a named channel, if any."""
        if self.is_receiving(channel):
            return False
        try:
            topic = self.topic("c", channel)
            return self.node.send(topic, pack("", body), any_one=True, no_self=True) > 0
        except errors.GossipError as error:
            logger.warning("cannot forward a group message to channel %r: %s", channel, error)
            return False

    def _on_membership_request(self, request: Change) -> None:
        if fields := _unpack(request, bool, str, str):
            is_added, name, channel = fields
            # The caller's earlier messages must see the old membership.
            self._reader.catch_up()
            if not is_added:
                self.discard(name, channel)
            elif not (group := self.add(name, channel)).is_announced:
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


def _on_message(deliver: Callable[[str, bytes], None], name: str, message: Change) -> None:
    if message.gap:
        log_gap(message)
    elif fields := _unpack(message, str, bytes):
        deliver(name or fields[0], fields[1])
