"""The `secret` setting, through real nodes."""

from __future__ import annotations

import base64
import contextlib
import hmac
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from cluster_gossip import Node, errors, new_key

SECRET = "django-insecure-x$HOME#(a)%AB_C%=$Q1*^@!0123456789"
OTHER = "0123456789abcdef0123456789abcdef"
TIMEOUT = 60
Start = Callable[..., Node]


def derived(secret: str) -> str:
    """HKDF-SHA256 as RFC 5869 defines it, independent of the library."""
    extracted = hmac.digest(bytes(32), secret.encode(), "sha256")
    key = hmac.digest(extracted, b"cluster-gossip secret v1\x01", "sha256")
    return base64.b64encode(key).decode()


@pytest.fixture
def start() -> Iterator[Start]:
    with contextlib.ExitStack() as stack:

        def open_node(*seeds: Node, **settings: Any) -> Node:
            addresses = [seed.address for seed in seeds]
            node = stack.enter_context(Node(bind="127.0.0.1:0", seeds=addresses, **settings))
            node.wait_synced(TIMEOUT)
            return node

        yield open_node


def test_secret_requires_encryption_with_the_derived_key_and_stays_hidden(start: Start) -> None:
    node = start(secret=SECRET)
    start(node, keys=derived(SECRET), seal="require")
    assert node.setting("seal") == "require"
    assert node.setting("secret") == "(secret)"
    report = node.describe() + repr(node)
    assert SECRET[16:24] not in report and derived(SECRET) not in report


def test_short_secret_is_refused_and_not_shown(start: Start) -> None:
    with pytest.raises(errors.BadSettingError, match="31 characters") as refused:
        start(secret=OTHER[:30] + "é")
    assert OTHER[:8] not in str(refused.value)


def test_explicit_seal_wins_so_that_a_running_cluster_can_migrate(start: Start) -> None:
    first = start()
    second = start(first, seal="off", secret=SECRET)
    first.wait_for_members(2, TIMEOUT)
    with pytest.raises(errors.BadSettingError, match=second.id[:8]):
        first.reconfigure(secret=SECRET)
    first.reconfigure(seal="off", secret=SECRET)
    assert first.setting("seal") == second.setting("seal") == "off"


def test_secret_on_a_running_node_requires_encryption(start: Start) -> None:
    node = start()
    node.reconfigure(secret=SECRET)
    assert node.setting("seal") == "require"
    with pytest.raises(errors.BadSettingError, match="needs keys"):
        node.reconfigure(secret="")


def test_each_step_of_a_rotation_joins_the_previous_step(start: Start, tmp_path: Path) -> None:
    (tmp_path / "keys").write_text(derived(SECRET))
    steps = [
        {"secret": SECRET, "keys": derived(OTHER)},
        {"secret": OTHER, "keys_file": tmp_path / "keys"},
        {"secret": OTHER},
    ]
    node = start(secret=SECRET)
    for step in steps:
        replacement = start(node, **step)
        node.leave()
        node = replacement


def test_secret_counts_towards_the_key_limit(start: Start) -> None:
    with pytest.raises(errors.BadSettingError, match="together with secret"):
        start(secret=SECRET, keys=[new_key() for _ in range(8)])


def test_cluster_with_a_secret_can_be_renamed(start: Start) -> None:
    old = start(cluster="old", cluster_alias="new", secret=SECRET)
    start(old, cluster="new", cluster_alias="old", secret=SECRET)


def test_require_peer_holds_sends_back_until_a_member_joins(start: Start) -> None:
    job = start(require_peer=True)
    with pytest.raises(errors.NotReadyError, match="no other member"):
        job.send("news", "text")
    with pytest.raises(errors.TimeoutError, match="no other member"):
        job.wait_send_room(4, 0.01)
    start(job)
    job.wait_send_room(4, TIMEOUT)
    assert job.send("news", "text") == 0


def test_jobs_with_require_peer_do_not_satisfy_each_other(start: Start) -> None:
    first = start(require_peer=True)
    second = start(first, require_peer=True)
    for job in first, second:
        job.wait_for_members(2, TIMEOUT)
        with pytest.raises(errors.NotReadyError, match="without require_peer"):
            job.send("news", "text")
    start(first)
    second.wait_send_room(4, TIMEOUT)
