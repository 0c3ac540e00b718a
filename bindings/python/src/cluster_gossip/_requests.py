"""This node's open requests.

A leaving node waits until their results are read, because a closed node has none. The caller may be
unable to read, as when ``close`` blocks its event loop, so ``leave`` reads the results for it.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from . import _constants, errors
from ._records import Entry
from ._watch import Watch

if TYPE_CHECKING:
    from ._open_node import OpenNode


#: By the ID of their watch.
_open: dict[int, Request[Any]] = {}


class Request[T](Watch):
    """A request, and the function that reads its result. It must be closed."""

    def __init__(
        self,
        node: OpenNode,
        read: Callable[[int], T],
        start: Callable[..., None],
        *arguments: object,
    ) -> None:
        self._read = read
        #: The result or the error, once :meth:`collect` has read it.
        self._collected: list[T | errors.GossipError] = []
        super().__init__(node, start, *arguments)

    def look(self, flags: int, timeout_ms: int) -> Entry | None:
        # Not in the constructor, where an exception could prevent the call of `close`.
        _open[self.id] = self
        try:
            return super().look(flags, timeout_ms)
        except errors.GossipError:
            if not self._collected:
                raise
            return None

    def result(self) -> T:
        """Returns the result of a request that has ended."""
        try:
            return self._read(self.id)
        except errors.GossipError:
            if not self._collected:
                raise
        if isinstance(self._collected[0], errors.GossipError):
            raise self._collected[0]
        return self._collected[0]

    def collect(self) -> None:
        """Reads the result if the request has ended."""
        with suppress(errors.GossipError):
            if not self._collected:
                super().look(_constants.WATCH_BRIEF, 0)
                try:
                    self._collected.append(self._read(self.id))
                except errors.GossipError as error:
                    self._collected.append(error)

    def close(self) -> None:
        _open.pop(self.id, None)
        super().close()


def collect_results(node: int) -> None:
    for request in _open.copy().values():
        if request.node._id == node:
            request.collect()
