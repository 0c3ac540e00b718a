"""No error shows a secret key, whatever wrong type, form or place the program has given it."""

from __future__ import annotations

import pickle
import traceback
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from cluster_gossip import GossipError, Node, new_key
from conftest import PACKAGE, Open

KEY = new_key()
WRONG: dict[str, Any] = {
    "two in one item": [f"{KEY},{KEY}"],
    "bytes": KEY.encode(),
    "bytes in a list": [KEY.encode()],
    "a bytearray in a list": [bytearray(KEY.encode())],
    "a list in a list": [[KEY]],
    "a path in a list": [Path(KEY)],
    "a set": {KEY},
    "names of a dict": {KEY: 1},
    "bytes in a dict": {"new": KEY.encode()},
    "text in a dict": {"new": KEY},
    "a zero byte": f"{KEY}\0",
    "a surrogate": f"{KEY}\udcff",
    "cut off": [KEY[:-3]],
    "the text of bytes": str(KEY.encode()),
    "beside None": [KEY, None],
}


def assert_refused_in_secret(call: Callable[[], object]) -> None:
    with pytest.raises((GossipError, TypeError, ValueError)) as caught:
        call()
    error = caught.value
    shown = [repr(error), repr(vars(error)), repr(pickle.dumps(error))]
    shown += traceback.format_exception(type(error), error, error.__traceback__)
    # What an error tracker or a debug page shows of the binding's frames.
    for frame, _ in traceback.walk_tb(error.__traceback__):
        if frame.f_code.co_filename.startswith(str(PACKAGE)):
            shown.append(repr(frame.f_locals))
    assert [text for text in shown if KEY[4:24] in text] == []


@pytest.mark.parametrize("name", ["keys", "key"])
@pytest.mark.parametrize("form", WRONG)
def test_wrong_keys_are_not_shown(node: Node, name: str, form: str) -> None:
    settings = {name: WRONG[form]}
    assert_refused_in_secret(lambda: Node(bind="127.0.0.1:0", **settings))
    assert_refused_in_secret(lambda: node.reconfigure(**settings))


def test_right_keys_are_not_shown_if_another_setting_fails(node: Node) -> None:
    assert_refused_in_secret(lambda: Node(keys=[KEY], bind=node.address))
    assert_refused_in_secret(lambda: Node(keys=[KEY], gossip_fanout="many"))


@pytest.mark.parametrize("end", ["\0", "\udcff", "\ngossip_fanout=many"], ids=ascii)
def test_keys_in_a_text_are_not_shown(end: str) -> None:
    assert_refused_in_secret(lambda: Node.from_text(f"keys={KEY}{end}"))


def test_keys_of_files_and_variables_are_not_shown(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = tmp_path / "gossip.conf"
    path.write_text(f"keys={KEY[:-3]}")
    monkeypatch.setenv("CLUSTER_GOSSIP_KEYS", KEY[:-3])
    assert_refused_in_secret(lambda: Node.from_file(path))
    assert_refused_in_secret(Node.from_env)
    # A text or a key in the place of a path.
    assert_refused_in_secret(lambda: Node.from_file(f"cluster=shop\nkeys={KEY}"))
    assert_refused_in_secret(lambda: Node(bind="127.0.0.1:0", keys_file=KEY))


def test_wrong_item_is_named_by_its_place() -> None:
    with pytest.raises(TypeError, match="setting keys: item 2 is of type bytes"):
        Node(keys=[KEY, KEY.encode()])


def test_open_node_shows_no_key(open_node: Open) -> None:
    node = open_node(keys=[KEY], seal="require")
    dumps = [node, vars(node), node.me, node.describe(), node.snapshot_json(), node.metrics()]
    assert KEY[4:24] not in repr(dumps)
