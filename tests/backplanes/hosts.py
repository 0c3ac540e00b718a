"""A second host for the tests: a network namespace behind a veth pair."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager

from support.namespaces import Namespace, ip

FIRST, SECOND = "192.0.2.1", "192.0.2.2"


@contextmanager
def second_host() -> Iterator[Callable[[], AbstractContextManager[None]]]:
    """Yields a context manager that runs its block on the second host."""
    with Namespace() as second:
        ip(f"link add first up type veth peer name second netns {second.pid}")
        try:
            ip(f"address add {FIRST}/24 dev first")
            second.ip(f"address add {SECOND}/24 dev second", "link set second up")
            yield second.entered
        finally:
            ip("link delete first")
