"""``join``: opens a node the way that a service needs it."""

from __future__ import annotations

from collections.abc import Generator
from typing import TYPE_CHECKING, Any

from . import _constants, _termination
from ._node import Node
from ._settings import encode, takes_secrets
from ._threads import running_loop

if TYPE_CHECKING:
    from typing import Unpack

    from ._options import Settings

_TIMEOUT = _constants.JOIN_TIMEOUT_MS / 1000


class _JoiningNode(Node):
    """A node that ``join`` has opened in an event loop, and that is not synced yet.

    ``async with`` waits without blocking the loop. Any other use blocks first, because uvicorn
    imports an application inside its loop, where ``node = join(...)`` must work too. Either way,
    the object then becomes a plain :class:`Node`.
    """

    def __getattribute__(self, name: str) -> Any:
        # Every call of the library reads the ID.
        if name == "_id":
            _wait(_plain(self))
        return object.__getattribute__(self, name)

    def __enter__(self) -> Node:
        return _wait(_plain(self))

    async def __aenter__(self) -> Node:
        node = _plain(self)
        try:
            await node.wait_synced_async(_TIMEOUT)
        except BaseException:
            await node.aclose()
            raise
        return node

    def __await__(self) -> Generator[Any, None, Node]:
        return self.__aenter__().__await__()


def _plain(node: Node) -> Node:
    node.__class__ = Node
    return node


def _wait(node: Node) -> Node:
    try:
        node.wait_synced(_TIMEOUT)
    except BaseException:
        node.close()
        raise
    return node


@takes_secrets
def join(name: str, /, *, wait: bool = True, **settings: Unpack[Settings]) -> Node:
    """Joins the cluster ``name``, and returns a node that is synced with it.

        async with cluster_gossip.join("shop") as node:
            node.register_service("web", "http://:8000", check=database_is_up)
            node.schedule("invoices", "0 3 * * *", send_invoices)

    The node reads the ``CLUSTER_GOSSIP_*`` variables, and logs to the ``cluster_gossip`` logger.
    ``settings`` override the variables. Without seeds, it finds the other processes on this host.

    Raises :class:`TimeoutError` with the reason if the node is not synced within 15 s. With
    ``wait=False``, it returns at once, and the node keeps trying.

    At SIGTERM, the node first withdraws its endpoints. It then passes the signal to the web
    server's handler, and stops its jobs. Without a handler, it acts as :func:`leave_on_signals`.
    """
    if "cluster" in settings:
        raise TypeError("join takes the cluster's name as its first argument")
    node = Node.__new__(Node)
    node._open(encode({**settings, "cluster": name}), env=True)
    node.log_to()
    _termination.withdraw_on_signals(node)
    if not wait:
        return node
    if running_loop() is None:
        return _wait(node)
    node.__class__ = _JoiningNode
    return node
