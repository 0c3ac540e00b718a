"""A cluster of real nodes in one process, for testing applications. Needs no test framework."""

from __future__ import annotations

import time
import uuid
from collections.abc import Callable, Iterable, Iterator
from typing import Any, Self, TypeVar

from ._constants import MemberStatus, NodeState
from ._node import Node

__all__ = ["Cluster"]

_T = TypeVar("_T")
_POLL_SECONDS = 0.01
#: More seeds add nothing on loopback, and the setting has a limit.
_SEEDS_MAX = 8
_ENDED = (NodeState.LEAVING, NodeState.LEFT, NodeState.FAILED, NodeState.BANNED)


class Cluster:
    """Starts ``size`` nodes on loopback, and waits until they all see each other.

        with Cluster(3) as cluster:
            a, b, c = cluster
            cluster.partition([a, b], [c])
            cluster.wait_converged()

    The nodes have the ids ``node-0``, ``node-1`` and so on, free ports, ``profile="local"`` and a
    unique cluster name. ``settings`` apply to every node and override these defaults. ``timeout``
    limits each wait, in seconds. Use a cluster from one thread; its nodes are thread-safe.
    """

    def __init__(self, size: int = 3, *, timeout: float = 60, **settings: Any) -> None:
        if size < 0:
            raise ValueError(f"size must be 0 or more, got {size}")
        self._timeout = timeout
        self._settings = {
            "cluster": f"test-{uuid.uuid4().hex}",
            "bind": "127.0.0.1:0",
            "profile": "local",
            **settings,
        }
        # Remembered, because a closed node has no address, and must stay behind the partition.
        self._addresses: dict[Node, str] = {}
        self._sides: dict[Node, int] = {}
        try:
            for _ in range(size):
                self._open(0, {})
            self.wait_converged()
        except BaseException:
            self.close()
            raise

    def __len__(self) -> int:
        return len(self._sides)

    def __iter__(self) -> Iterator[Node]:
        """Iterates over all nodes in start order, closed ones included."""
        return iter(list(self._sides))

    def __getitem__(self, index: int) -> Node:
        return list(self._sides)[index]

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def add(self, *, beside: Node | None = None, **settings: Any) -> Node:
        """Starts another node, and waits until the cluster has converged.

        During a partition, the node starts on the side of ``beside``, or else in the first group.
        """
        if beside is not None:
            self._check_known([beside])
        node = self._open(0 if beside is None else self._sides[beside], settings)
        self.wait_converged()
        return node

    def partition(self, *groups: Iterable[Node]) -> None:
        """Drops all traffic between the groups. Nodes in no group form one more group.

        Replaces any earlier partition. Returns before the nodes have noticed: see
        :meth:`wait_converged`.
        """
        sides = dict.fromkeys(self._sides, len(groups))
        for side, group in enumerate(map(list, groups)):
            self._check_known(group)
            for node in group:
                if sides[node] not in (side, len(groups)):
                    raise ValueError(f"{node!r} is in two groups; a node can be in only one")
                sides[node] = side
        if len(set(sides.values())) < 2:
            raise ValueError("a partition needs nodes on at least two sides; heal() ends one")
        self._sides = sides
        self._apply_cuts()

    def heal(self) -> None:
        """Ends the partition. Returns before the nodes have noticed: see :meth:`wait_converged`."""
        self._sides = dict.fromkeys(self._sides, 0)
        self._apply_cuts()

    def wait_converged(self) -> None:
        """Waits until each running node is synced and lists exactly the members on its side.

        This covers membership only. Use :meth:`wait_until` for values, leaders and the roster.
        """
        self.wait_until(lambda: not self._disagreement(), "membership has converged")

    def wait_until(self, condition: Callable[[], _T], what: str = "the condition holds") -> _T:
        """Calls ``condition`` until it returns a true value, and returns that value.

        Raises :class:`TimeoutError` after the cluster's timeout.
        """
        deadline = time.monotonic() + self._timeout
        while not (result := condition()):
            if time.monotonic() >= deadline:
                message = f"timed out after {self._timeout:g} s waiting until {what}"
                raise TimeoutError("; ".join(filter(None, [message, self._disagreement()])))
            time.sleep(_POLL_SECONDS)
        return result

    def close(self) -> None:
        """Closes all nodes without leaving, because a leave would wait for partitioned peers."""
        for node in self:
            node.kill()

    def _open(self, side: int, settings: dict[str, Any]) -> Node:
        seeds = [self._addresses[node] for node in self._members(side)][:_SEEDS_MAX]
        defaults = {"id": f"node-{len(self)}", "seeds": seeds, "test_cut": self._cut_of(side)}
        node = Node(**{**defaults, **self._settings, **settings})
        self._addresses[node], self._sides[node] = node.address, side
        if len(set(self._sides.values())) > 1:
            self._apply_cuts()
        return node

    def _check_known(self, nodes: list[Node]) -> None:
        for node in nodes:
            if node not in self._sides:
                raise ValueError(f"{node!r} is not a node of this cluster")

    def _cut_of(self, side: int) -> list[str]:
        return [self._addresses[node] for node, other in self._sides.items() if other != side]

    def _apply_cuts(self) -> None:
        for node, side in self._sides.items():
            if not node.closed and node.state not in (NodeState.LEFT, NodeState.FAILED):
                node.reconfigure(test_cut=self._cut_of(side))

    def _members(self, side: int) -> list[Node]:
        """The nodes on a side that the others should list."""
        running = (node for node in self if self._sides[node] == side and _is_running(node))
        return [node for node in running if node.setting("observer") == "off"]

    def _disagreement(self) -> str:
        """Describes the first node that has not converged; empty if all have."""
        expected = {
            side: {node.id: MemberStatus.ALIVE.name for node in self._members(side)}
            for side in set(self._sides.values())
        }
        for node in filter(_is_running, self):
            wanted = expected[self._sides[node]]
            if not wanted:
                continue  # an observer that is cut off from all members learns nothing
            if not node.is_synced:
                return f"{node.id} is not synced"
            found = {member.id: member.status.name for member in node.members()}
            if found != wanted:
                return f"{node.id} lists {found}, expected {wanted}"
        return ""


def _is_running(node: Node) -> bool:
    return not node.closed and node.state not in _ENDED
