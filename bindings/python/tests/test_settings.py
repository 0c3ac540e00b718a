"""Settings: conversion of Python values to text, and the library's table of settings."""

from __future__ import annotations

from datetime import timedelta
from pathlib import Path, PurePosixPath
from typing import Any

import pytest

import cluster_gossip as cg
from cluster_gossip import Node
from cluster_gossip._settings import as_text
from conftest import Open, until


@pytest.mark.parametrize(
    "value, text",
    [
        ("300ms", "300ms"),
        ("", ""),
        (3, "3"),
        (-1, "-1"),
        (0.5, "0.5"),
        (True, "on"),
        (False, "off"),
        (timedelta(seconds=1.5), "1500ms"),
        (timedelta(days=1), "86400000ms"),
        (timedelta(microseconds=2500), "2.500ms"),
        (PurePosixPath("/a/b"), "/a/b"),
        (["10.0.0.1:4711", "[::1]:4711"], "10.0.0.1:4711,[::1]:4711"),
        (("a",), "a"),
        ([], ""),
        ({"role": "web", "rack": 7}, "role=web,rack=7"),
        ({}, ""),
    ],
)
def test_value_as_text(value: Any, text: str) -> None:
    assert as_text("x", value) == text


@pytest.mark.parametrize("value", [b"bytes", object(), [None], {"a": b"b"}, [True]])
def test_value_that_has_no_text(value: Any) -> None:
    with pytest.raises(TypeError, match="setting x"):
        as_text("x", value)


@pytest.mark.parametrize(
    "value, text",
    [(5, "5s"), (0.3, "300ms"), (0, "0ms"), (timedelta(seconds=2), "2s"), ("70ms", "70ms")],
)
def test_a_duration_as_a_number_is_in_seconds(open_node: Open, value: Any, text: str) -> None:
    node = open_node(leave_timeout=value)
    assert node.setting("leave_timeout") == text
    node.reconfigure(leave_timeout=value)
    assert node.setting("leave_timeout") == text


@pytest.mark.parametrize("value", ["5x", -1, 0.0001, float("nan"), float("inf"), 1e300])
def test_a_duration_that_is_refused(value: Any) -> None:
    with pytest.raises(ValueError, match="leave_timeout"):
        Node(bind="127.0.0.1:0", leave_timeout=value)


@pytest.mark.parametrize("name", ["cluster", "id", "gossip_fanout", "leave_timeout", "seeds"])
def test_a_bool_is_refused_unless_the_setting_is_a_switch(name: str) -> None:
    with pytest.raises(TypeError, match=name):
        Node(bind="127.0.0.1:0", **{name: True})


def test_a_switch_is_a_bool(open_node: Open) -> None:
    assert open_node(rumors=False).setting("rumors") == "off"


def test_typed_settings_are_those_of_the_library() -> None:
    table = cg.settings()
    assert list(cg.Settings.__annotations__) == [setting.name for setting in table]
    assert list(cg.LiveSettings.__annotations__) == [
        setting.name for setting in table if setting.live
    ]


def test_comma_inside_an_item_is_refused() -> None:
    with pytest.raises(ValueError, match="comma"):
        as_text("tags", {"a": "1,b=2"})


def test_table() -> None:
    table = {setting.name: setting for setting in cg.settings()}
    assert {"cluster", "id", "bind", "seeds", "tags", "gossip_interval", "gossip_fanout"} <= set(
        table
    )
    assert all(setting.type and setting.text for setting in table.values())
    assert table["tags"].live and not table["bind"].live
    assert table["gossip_interval"].default == "300ms"


def test_settings_reach_the_node(open_node: Open) -> None:
    node = open_node(
        id="me",
        tags={"role": "web", "rack": 7},
        gossip_interval=timedelta(milliseconds=250),
        gossip_fanout=4,
    )
    assert node.id == "me"
    assert node.me.tags == {"role": "web", "rack": "7"}
    assert node.setting("gossip_interval") == "250ms"
    assert node.setting("gossip_fanout") == "4"


def test_none_leaves_the_default(open_node: Open) -> None:
    default = next(setting.default for setting in cg.settings() if setting.name == "gossip_fanout")
    assert open_node(gossip_fanout=None).setting("gossip_fanout") == default


def test_from_text() -> None:
    with Node.from_text(
        "# a comment\ncluster=text\nid=by-text\nbind=127.0.0.1:0\ntags=a=1,b=2\n"
    ) as node:
        assert node.id == "by-text"
        assert node.me.tags == {"a": "1", "b": "2"}


def test_variables_override_the_file_and_arguments_both(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = tmp_path / "gössip.conf"
    path.write_text('bind=127.0.0.1:0\ncluster="file" # a comment\nzone=file\nname=file\n')
    for name, value in {"BIND": "127.0.0.1:0", "ZONE": "variable", "NAME": "variable"}.items():
        monkeypatch.setenv(f"CLUSTER_GOSSIP_{name}", value)

    def read(node: Node) -> str:
        with node:
            return " ".join(node.setting(name) for name in ("cluster", "zone", "name"))

    assert read(Node.from_file(str(path))) == "file file file"
    assert read(Node.from_file(path, env=True, name='"given"')) == 'file variable "given"'
    assert read(Node.from_env(name="given", zone=None)) == "default variable given"
    assert "variable" not in read(Node(bind="127.0.0.1:0"))


def test_wrong_file_or_variable_is_named(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    path = tmp_path / "gossip.conf"
    with pytest.raises(cg.GossipError, match="gossip.conf"):
        Node.from_file(path)
    path.write_text("cluster=shop\ngossip_fanout=many\n")
    with pytest.raises(cg.BadSettingError, match=r"gossip.conf\D+2"):
        Node.from_file(path)
    with pytest.raises(cg.InvalidArgumentError, match="zero byte"):
        Node.from_file(f"{path}\0.old")
    monkeypatch.setenv("CLUSTER_GOSSIP_SEDS", "db1")
    with pytest.raises(cg.UnknownSettingError, match="CLUSTER_GOSSIP_SEDS"):
        Node.from_env()


def test_reconfigure(node: Node) -> None:
    node.reconfigure(tags={"role": "db"}, gossip_interval="200ms")
    until("the tags are the new ones", lambda: node.me.tags == {"role": "db"})
    assert node.setting("gossip_interval") == "200ms"
    with pytest.raises(cg.NotLiveError, match="bind"):
        node.reconfigure(bind="127.0.0.1:1")
    with pytest.raises(TypeError):
        node.reconfigure(tags=None)


def test_unknown_setting_is_named() -> None:
    with pytest.raises(cg.UnknownSettingError, match="clutser") as caught:
        Node(clutser="x")
    assert isinstance(caught.value, ValueError)
    with pytest.raises(cg.UnknownSettingError, match="clutser"):
        Node.from_text("clutser=x")


def test_bad_value_is_named() -> None:
    with pytest.raises(cg.BadSettingError, match="gossip_fanout"):
        Node(bind="127.0.0.1:0", gossip_fanout="many")


def test_text_with_a_zero_byte_is_refused() -> None:
    with pytest.raises(cg.InvalidArgumentError, match="cluster"):
        Node(cluster="a\0b")
    with pytest.raises(cg.InvalidArgumentError):
        Node.from_text("cluster=a\0b")


def test_new_key_seals_a_node() -> None:
    key = cg.new_key()
    assert key != cg.new_key()
    with Node(bind="127.0.0.1:0", keys=[key], seal="require") as node:
        assert node.setting("keys") == "(secret)"


def test_dependent_settings_change_together_and_can_be_reset(node: Node) -> None:
    default = node.setting("suspicion_min")
    with pytest.raises(cg.BadSettingError, match="gossip_fanout"):
        node.reconfigure_many(suspicion_min="1m", gossip_fanout=-1, suspicion_silent="2m")
    assert node.setting("suspicion_min") == "1m"
    node.reset_setting("suspicion_min")
    assert node.setting("suspicion_min") == default


def test_section_of_an_application_file_is_loaded(tmp_path) -> None:
    path = tmp_path / "app.toml"
    path.write_text('debug = true\n[tool.gossip]\ncluster = "shop"\nname = "file"\n')
    with Node.load(path, "tool.gossip", bind="127.0.0.1:0", name="argument") as node:
        assert (node.setting("cluster"), node.name) == ("shop", "argument")
    with pytest.raises(cg.BadSettingError, match="app.toml"):
        Node.load(path, format="json")
