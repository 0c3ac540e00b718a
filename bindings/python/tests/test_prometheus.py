"""The metrics of a node in a registry of prometheus_client."""

from __future__ import annotations

from typing import Set, Tuple

from prometheus_client import CollectorRegistry, generate_latest
from prometheus_client.parser import text_string_to_metric_families

from cluster_gossip import Node
from cluster_gossip.prometheus import NodeCollector


def series(text: str) -> Set[Tuple[object, ...]]:
    """Names and labels of all series."""
    return {
        (sample.name, *sorted(sample.labels.items()))
        for family in text_string_to_metric_families(text)
        for sample in family.samples
    }


def test_registry_has_the_series_of_an_open_node() -> None:
    registry = CollectorRegistry()
    with Node(bind="127.0.0.1:0") as node:
        registry.register(NodeCollector(node))
        assert series(generate_latest(registry).decode()) == series(node.metrics_text())
        labels = {"status": "alive", "worker": node.address.rpartition(":")[2]}
        assert registry.get_sample_value("cluster_gossip_members", labels) == 1
    assert generate_latest(registry) == b""
