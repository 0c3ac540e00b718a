"""The recipes in docs/opentelemetry.md export all metrics to an OTLP receiver on loopback.

Run this file with the Python of build/venv-opentelemetry.
"""

from __future__ import annotations

import contextlib
import math
import shutil
import threading
from collections.abc import Iterable, Iterator
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from opentelemetry.proto.common.v1.common_pb2 import KeyValue
from opentelemetry.proto.metrics.v1 import metrics_pb2 as otlp
from prometheus_client.parser import text_string_to_metric_families
from replicas import Service, build
from support.checkout import ROOT
from support.waiting import until, until_equal

from tools.docs.examples import PARTIAL, sources

# support.checkout puts the binding on the path.
# isort: split
from cluster_gossip import Node

pytestmark = pytest.mark.slow


class Receiver(ThreadingHTTPServer):
    """Keeps the latest export, or rejects it."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.status = HTTPStatus.OK
        self.rejected = 0
        self.latest = otlp.ResourceMetrics()

    def metrics(self) -> dict[str, otlp.Metric]:
        return {it.name: it for scope in self.latest.scope_metrics for it in scope.metrics}

    def members(self, status: str) -> list[float]:
        points = self.metrics()["cluster_gossip_members"].gauge.data_points
        wanted = {"status": status}
        return [it.as_double or it.as_int for it in points if labels(it.attributes) == wanted]


class Handler(BaseHTTPRequestHandler):
    server: Receiver

    def read_body(self) -> bytes:
        if length := self.headers["Content-Length"]:
            return self.rfile.read(int(length))
        body = b""
        while size := int(self.rfile.readline(), 16):
            body += self.rfile.read(size)
            self.rfile.readline()
        self.rfile.readline()
        return body

    def do_POST(self) -> None:
        data = otlp.MetricsData.FromString(self.read_body())
        status = self.server.status
        if status == HTTPStatus.OK:
            self.server.latest = data.resource_metrics[0]
        else:
            self.server.rejected += 1
        self.send_response_only(status)
        self.send_header("Content-Length", "0")
        self.end_headers()


@pytest.fixture
def receiver(monkeypatch: pytest.MonkeyPatch) -> Iterator[Receiver]:
    with Receiver() as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        monkeypatch.delenv("OTEL_EXPORTER_OTLP_METRICS_ENDPOINT", raising=False)
        monkeypatch.setenv("OTEL_EXPORTER_OTLP_ENDPOINT", f"http://127.0.0.1:{server.server_port}")
        monkeypatch.setenv("OTEL_SERVICE_NAME", "shop")
        monkeypatch.setenv("OTEL_METRIC_EXPORT_INTERVAL", "1000")
        yield server
        server.shutdown()


def labels(attributes: Iterable[KeyValue]) -> dict[str, str]:
    """Omits the label `worker`, which is the port of each node."""
    return {it.key: it.value.string_value for it in attributes if it.key != "worker"}


def install(language: str, folder: Path) -> str:
    [source] = sources("opentelemetry", language)
    if language == "node":
        modules = folder / "node_modules"
        modules.mkdir()
        (modules / "cluster-gossip").symlink_to(ROOT)
        for package in (ROOT / "tools/setup/opentelemetry/node_modules").iterdir():
            (modules / package.name).symlink_to(package)
        source = Path(shutil.copy(source, folder))
    return build(source, folder)


def assert_same_series(metrics: dict[str, otlp.Metric], prometheus_text: str) -> None:
    for family in text_string_to_metric_families(prometheus_text):
        samples = family.samples
        for sample in samples:
            del sample.labels["worker"]
        if family.type == "histogram":
            data = metrics[family.name].histogram
            [point] = data.data_points
            bounds = [float(it.labels["le"]) for it in samples if it.labels]
            assert [*point.explicit_bounds, math.inf] == bounds
            assert len(point.bucket_counts) == len(bounds)
            assert sum(point.bucket_counts) == point.count
        elif family.type == "counter":
            data = metrics[f"{family.name}_total"].sum
            assert data.is_monotonic
        else:
            data = metrics[family.name].gauge
        if family.type != "gauge":
            assert data.aggregation_temporality == otlp.AGGREGATION_TEMPORALITY_CUMULATIVE
        if family.type != "histogram" and family.name != "cluster_gossip_info":
            found = sorted(sorted(labels(it.attributes).items()) for it in data.data_points)
            assert found == sorted(sorted(it.labels.items()) for it in samples)


@pytest.mark.parametrize("language", PARTIAL["opentelemetry"])
def test_recipe_exports_every_series(language: str, receiver: Receiver, tmp_path: Path) -> None:
    name = 'web "1", {a\\b}'
    with contextlib.ExitStack() as stack:
        service = Service(stack, tmp_path, install(language, tmp_path))
        service.start("a", name=name)
        until("the first export", receiver.metrics)
        until_equal("the alive members", lambda: receiver.members("alive"), [2])
        until(
            "a histogram has a sample",
            lambda: receiver.metrics()["cluster_gossip_rtt_seconds"].histogram.data_points[0].sum,
        )
        assert_same_series(receiver.metrics(), service.witness.metrics_text())
        [info] = receiver.metrics()["cluster_gossip_info"].gauge.data_points
        assert labels(info.attributes)["name"] == name
        resource = labels(receiver.latest.resource.attributes)
        assert resource["service.name"] == "shop"
        assert resource["service.instance.id"] == "a"

        # A failed export is logged, and later exports have current values.
        receiver.status = HTTPStatus.UNAUTHORIZED
        service.prints("a", "Unauthorized")
        stack.enter_context(Node(bind="127.0.0.1:0", seeds=service.witness.address))
        receiver.status = HTTPStatus.OK
        until_equal("the alive members", lambda: receiver.members("alive"), [3])

        # The SDKs retry after this status, which must not prevent a shutdown.
        rejected = receiver.rejected
        receiver.status = HTTPStatus.SERVICE_UNAVAILABLE
        until("an export is rejected", lambda: receiver.rejected > rejected)
        service.terminate("a")
