"""The client's side of service discovery."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field

from . import _calls, errors
from ._constants import Kind
from ._dispatch import Subscription, check_callback, dispatcher
from ._marshal import c_text
from ._open_node import OpenNode
from ._records import Change


@dataclass(frozen=True, slots=True)
class Instance:
    """One member's endpoint of a service, as it was when it was read."""

    #: The endpoint. Workers that share a port have the same URL.
    url: str
    #: The member's ID, which leads to its entries: ``node.get(instance.member, "load")``.
    member: str
    #: The member's display name.
    name: str
    #: The member's zone, or "".
    zone: str
    #: The member's tags, including ``zone``.
    tags: Mapping[str, str] = field(hash=False)
    #: "healthy", or while the client fails open "failing", "unresponsive" or "unreachable".
    state: str


def _instance(texts: list[str]) -> Instance:
    url, member, name, zone, state, *tags = texts
    return Instance(url, member, name, zone, dict(zip(tags[::2], tags[1::2], strict=True)), state)


def _tag_list(tags: Mapping[str, str]) -> bytes:
    if not isinstance(tags, Mapping):
        raise TypeError(f'tags must be a mapping such as {{"zone": "a"}}, not {tags!r:.100}')
    return b"".join(
        b"%s=%s\0" % (c_text("a tag's name", name), c_text("a tag's value", value))
        for name, value in tags.items()
    )


def _url_list(urls: Iterable[str]) -> bytes:
    if isinstance(urls, str):
        raise TypeError(f"exclude must be a list of endpoints, such as [{urls!r:.100}]")
    return b"".join(c_text("an excluded endpoint", url) + b"\0" for url in urls)


class Service:
    """A client's view of a service. Made by :meth:`Node.service`. Its calls read local memory."""

    def __init__(self, node: OpenNode, name: str) -> None:
        self._node, self._name = node, name

    def __repr__(self) -> str:
        return f"<cluster_gossip.Service {self._name!r}>"

    def pick(
        self,
        *,
        key: str | bytes | None = None,
        tags: Mapping[str, str] | None = None,
        exclude: Iterable[str] | None = None,
    ) -> str:
        """Returns one of the :meth:`endpoints`, round robin, or raises :class:`NotFoundError`.

        With a ``key``, all nodes pick the same endpoint for it, and if an endpoint goes away, only
        its own keys move. The member must have all ``tags``, such as ``{"zone": "a"}``. The
        endpoints in ``exclude`` are skipped.
        """
        tag_list = b"" if tags is None else _tag_list(tags)
        url_list = b"" if exclude is None else _url_list(exclude)
        node = self._node._id
        return _calls.gossip_service_pick_with(node, self._name, key, tag_list, url_list).decode()

    def endpoints(self) -> list[str]:
        """Returns the distinct healthy endpoints.

        If none is healthy, these are the endpoints whose check fails, or else the last known ones.
        """
        rows = _calls.gossip_service_endpoints(self._node._id, self._name)
        return [texts[0] for texts, _ in rows]

    def instances(self) -> list[Instance]:
        """Returns one record for each member behind the :meth:`endpoints`, ordered by URL."""
        rows = _calls.gossip_service_instances(self._node._id, self._name)
        return [_instance(texts) for texts, _ in rows]

    def on_change(self, callback: Callable[[list[Instance]], object]) -> Subscription:
        """Calls ``callback`` with the :meth:`instances`: once at the start, and after each change.

        It runs like the callback of :meth:`Node.on_change`. If it is slow, it gets only the latest
        list.
        """
        check_callback(callback, "a regular function that calls loop.call_soon_threadsafe")
        node = self._node

        def call(change: Change) -> object:
            if change.kind is not Kind.SERVICE:
                return None
            try:
                instances = self.instances()
            except errors.ClosedError:
                return None
            return callback(instances)

        return dispatcher().subscribe(
            node._id,
            call,
            lambda queue, *sink: _calls.gossip_service_queue(node._id, self._name, queue.id, *sink),
            node,
        )

    def _is_lost(self, url: str) -> bool:
        """Whether a client should stop waiting for this endpoint, and ask another instance."""
        try:
            return bool(_calls.gossip_service_lost(self._node._id, self._name, url))
        except errors.GossipError:
            # A request may outlive its node.
            return False
