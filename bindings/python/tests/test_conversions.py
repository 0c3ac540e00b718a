"""Optional arguments, and the conversion of numbers to durations."""

import warnings
from datetime import timedelta
from decimal import Decimal

import cluster_gossip as cg
import pytest
from conftest import until


def test_get_with_none_reads_all_members(pair):
    for node in pair:
        node.set("key", node.id)
    until("both entries are there", lambda: len(pair[0].get("key")) == 2)
    found = pair[0].get("key", None)
    assert {member: entry.value for member, entry in found.items()} == {
        node.id: node.id for node in pair
    }


def test_time_to_live_is_a_decimal(node):
    node.set("stays", 1, ttl=Decimal(3600))
    node.set("goes", 1, ttl=Decimal("0.02"))
    until("the entry has expired", lambda: node.get_own("goes") is None)
    assert node.get_own("stays").value == 1


@pytest.mark.parametrize("name", ["gossip_interval", "leave_timeout", "suspicion_silent"])
def test_number_that_looks_like_milliseconds_warns_and_is_seconds(name):
    with pytest.warns(UserWarning, match=f'{name}: .* 120 seconds.*"120ms"') as opening:
        node = cg.Node(bind="127.0.0.1:0", **{name: 120})
    with node:
        assert node.setting(name) == "2m"
        with pytest.warns(UserWarning, match="100 seconds") as changing:
            node.reconfigure(**{name: 100})
        assert node.setting(name) == "100s"
    assert [each.filename for each in [*opening, *changing]] == [__file__, __file__]


def test_text_without_a_unit_is_milliseconds(open_node):
    assert open_node(gossip_interval="300").setting("gossip_interval") == "300ms"


def test_number_beyond_the_bounds_warns_before_it_is_refused():
    with pytest.warns(UserWarning, match='"500ms"'), pytest.raises(cg.BadSettingError):
        cg.Node(bind="127.0.0.1:0", probe_timeout=500)


@pytest.mark.parametrize(
    "settings",
    [
        {"gossip_interval": 99.9},
        {"gossip_interval": "300s"},
        {"gossip_interval": timedelta(seconds=300)},
        {"tombstone_grace": 3600, "departed_grace": 600, "departed_record": 86400},
        {"max_members": 300},
    ],
)
def test_other_values_do_not_warn(open_node, settings):
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        open_node(**settings)
    assert [str(each.message) for each in caught if each.category is UserWarning] == []
