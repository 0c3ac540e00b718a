"""Cached reads of shared values, direct calls, and the length of views."""

from __future__ import annotations

import threading
from http import HTTPStatus

import cluster_gossip as cg
import pytest
from cluster_gossip import Node, _calls, _direct, _shared_values
from conftest import Open, run, until


def test_cached_read_calls_nothing_and_follows_each_write(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert node.shared_value("limit", 1) == 1
    assert node.shared_value("limit", 2) == 2
    for written, expected in ((5, 5), ("6", 6), ("many", 6), (7, 7)):
        node.share("limit", written)
        assert [node.shared_value("limit", 0) for _ in range(2)] == [expected] * 2
    assert type(node.shared_value("limit", 0.5)) is float
    assert node.shared_value("limit", HTTPStatus.OK) is HTTPStatus.OK
    node.unshare("limit")
    assert node.shared_value("limit", 3) == 3

    # Another node of this process may end the version, so one read in many must suffice.
    calls: list[object] = []
    version = _calls.gossip_shared_version
    monkeypatch.setattr(
        _calls, "gossip_shared_version", lambda *given: calls.append(given) or version(*given)
    )
    assert [node.shared_value("limit", 4) for _ in range(100)] == [4] * 100
    assert len(calls) < 50


def test_each_type_of_a_key_is_cached(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    conversions: list[object] = []
    convert = _shared_values.convert_like
    monkeypatch.setattr(
        _shared_values, "convert_like", lambda *given: conversions.append(given) or convert(*given)
    )
    for status in (HTTPStatus.GONE, HTTPStatus.CREATED):
        node.share("status", status.value)
        for _ in range(100):
            assert node.shared_value("status", HTTPStatus.OK) is status
            assert type(node.shared_value("status", 0)) is int
    assert len(conversions) < 100


def test_cached_read_follows_a_peer_and_a_lost_sync(open_node: Open) -> None:
    server = open_node()
    observer = open_node(observer=True, seeds=[server.address])
    for value in (1, 2):
        server.share("limit", value)
        until("it arrives", lambda wanted=value: observer.shared_value("limit", 0) == wanted)
    server.close()
    until("the sync is lost", lambda: not observer.is_synced)
    assert observer.shared_value("limit", 0) == 0


def test_cached_read_ends_with_the_ttl(node: Node) -> None:
    node.share("flag", True, ttl=600)
    assert node.shared_value("flag", False)
    node.share("flag", True, ttl=0.05)

    def has_expired() -> bool:
        node.shared_value("flag", False)
        return node.get_shared("flag") is None

    until("it has expired", has_expired)
    assert not node.shared_value("flag", False)


def test_last_good_value_ends_with_its_own_ttl(node: Node) -> None:
    node.share("limit", 5, ttl=0.2)
    node.shared_value("limit", 0)
    node.share("limit", "many")
    until("it has expired", lambda: node.shared_value("limit", 0) == 0)


def test_cached_read_fails_after_close(node: Node) -> None:
    node.share("flag", True)
    assert node.shared_value("flag", False)
    node.close()
    with pytest.raises(cg.ClosedError):
        node.shared_value("flag", False)


def test_cached_read_fails_in_a_forked_child() -> None:
    code = """
import os, warnings, cluster_gossip as cg
warnings.simplefilter("ignore")
with cg.Node(bind="127.0.0.1:0") as node:
    node.share("flag", True)
    node.shared_value("flag", False)
    if os.fork() == 0:
        try:
            print(node.shared_value("flag", False), flush=True)
        except cg.ForkedError:
            print("forked", flush=True)
        os._exit(0)
    os.wait()
    print(node.shared_value("flag", False))
"""
    assert run(code).split() == ["forked", "True"]


def test_caller_owns_a_cached_json_value(node: Node) -> None:
    node.share("config", {"hosts": ["a"]})
    for default in ({}, {}, {}, None, None, None):
        config = node.shared_value("config", default)
        assert config == {"hosts": ["a"]}
        config["hosts"].append("b")


def test_cache_is_bounded(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(_shared_values, "_CACHE_SIZE", 10 * _shared_values._RESULT_SIZE)
    for user in range(100):
        node.shared_value(f"flags/{user}", False)
    assert len(node._shared_values._cache[bool]) <= 10


def test_values_around_the_buffer_size_are_read_whole(node: Node) -> None:
    for size in (0, 255, 256, *range(_direct._BUFFER_SIZE - 300, _direct._BUFFER_SIZE + 20, 7)):
        node.set("k" * 255, b"x" * size)
        assert node.get("k" * 255)[node.id].value == b"x" * size


def test_threads_never_read_each_others_results(node: Node) -> None:
    wrong: list[object] = []

    def work(key: str) -> None:
        for number in range(2000):
            seq = node.set(key, number)
            entry = node.get(key)[node.id]
            if (entry.key, entry.value, entry.seq) != (key, number, seq):
                wrong.append(entry)

    threads = [threading.Thread(target=work, args=[key]) for key in "abc"]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert not wrong


def test_length_of_views_follows_writes_expiry_and_departures(pair: list[Node]) -> None:
    node, peer = pair
    views = [node.view_prefix("user/"), node.view_prefix(""), node.view_shared("user/")]
    for number in range(50):
        peer.set(f"user/{number}", number)
        peer.share(f"user/{number}", number)
    until("all arrive", lambda: [len(view) for view in views] == [50] * 3)
    node.set("user/0", 0)
    node.unshare("user/0")
    assert [len(view) for view in (*views, node.view("user/0"))] == [51, 51, 49, 2]
    peer.set("user/1", 1, ttl=0.05)
    peer.share("user/1", 1, ttl=0.05)
    until("they expire", lambda: [len(view) for view in views] == [50, 50, 48])
    peer.close()
    until("the peer is gone", lambda: [len(view) for view in views] == [1, 1, 48])
    assert [len(view.copy()) for view in views] == [1, 1, 48]
