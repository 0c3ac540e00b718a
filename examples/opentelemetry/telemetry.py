"""Exports a node's metrics with the OpenTelemetry SDK."""

# mypy: disable-error-code="import-not-found, misc"

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import suppress
from threading import Event

from cluster_gossip import Node, join
from cluster_gossip.prometheus import NodeCollector
from opentelemetry.exporter.otlp.proto.http.metric_exporter import OTLPMetricExporter
from opentelemetry.sdk.metrics import MeterProvider, export
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.util.instrumentation import InstrumentationScope
from prometheus_client import Metric

CUMULATIVE = export.AggregationTemporality.CUMULATIVE


def histogram(family: Metric, start: int, now: int) -> export.Histogram:
    buckets = [sample for sample in family.samples if "le" in sample.labels]
    # A Prometheus bucket includes all lower buckets, and an OpenTelemetry bucket does not.
    totals = [int(bucket.value) for bucket in buckets]
    point = export.HistogramDataPoint(
        attributes={key: it for key, it in buckets[0].labels.items() if key != "le"},
        start_time_unix_nano=start,
        time_unix_nano=now,
        count=totals[-1],
        sum=next(sample.value for sample in family.samples if sample.name.endswith("_sum")),
        bucket_counts=[total - lower for total, lower in zip(totals, [0, *totals])],
        explicit_bounds=[float(bucket.labels["le"]) for bucket in buckets[:-1]],
        min=None,
        max=None,
    )
    return export.Histogram([point], CUMULATIVE)


def convert(family: Metric, start: int, now: int) -> export.Metric:
    if family.type == "histogram":
        return export.Metric(family.name, family.documentation, "", histogram(family, start, now))
    points = [export.NumberDataPoint(it.labels, start, now, it.value) for it in family.samples]
    if family.type == "counter":
        total = export.Sum(points, CUMULATIVE, is_monotonic=True)
        return export.Metric(f"{family.name}_total", family.documentation, "", total)
    return export.Metric(family.name, family.documentation, "", export.Gauge(points))


class NodeProducer(export.MetricProducer):
    def __init__(self, node: Node) -> None:
        self.collector = NodeCollector(node)
        self.start = time.time_ns()

    def produce(self, timeout_millis: float = 10_000) -> Iterator[export.ScopeMetrics]:
        now = time.time_ns()
        if metrics := [convert(family, self.start, now) for family in self.collector.collect()]:
            yield export.ScopeMetrics(InstrumentationScope("cluster-gossip"), metrics, "")


with join("default") as node, suppress(KeyboardInterrupt):
    reader = export.PeriodicExportingMetricReader(
        OTLPMetricExporter(), metric_producers=[NodeProducer(node)]
    )
    provider = MeterProvider([reader], Resource.create({"service.instance.id": node.id}))
    Event().wait()  # your application runs here
