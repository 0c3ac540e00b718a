"""Errors: :class:`GossipError`, and a subclass for each status of the native library.

``GOSSIP_ERR_NOT_FOUND`` becomes :class:`NotFoundError`. If a builtin exception has the same
meaning, the subclass also derives from it, so ``except TimeoutError`` and ``except KeyError`` work.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from . import _constants, _error_classes, _loader
from ._error_base import GossipError
from ._error_classes import *

# Without the subclasses: `import *` would hide the builtin TimeoutError.
__all__ = ["GossipError", "make"]
if TYPE_CHECKING:
    # Pyright would otherwise treat the error classes as private.
    __all__ += _error_classes.__all__

# The library cannot know where a Python program should open its node.
_FORKED = (
    "The node was opened before this process was forked, and belongs to the parent. Open a node in "
    "each worker, after the fork: in post_worker_init of gunicorn, the lifespan of an ASGI app, or "
    "the target or initializer of multiprocessing. See bindings/python/servers.md."
)


def make(status: int, message: str = "") -> GossipError:
    """Creates the error of a status. Without a message, it has the library's text of the status."""
    library = _loader.load()
    name = library.gossip_status_name(status).decode()
    if status == _constants.ERR_FORKED:
        message = _FORKED
    elif not message:
        message = library.gossip_status_text(status).decode()
    can_retry = bool(library.gossip_status_can_retry(status))
    return _error_classes.BY_STATUS.get(status, GossipError)(status, name, message, can_retry)
