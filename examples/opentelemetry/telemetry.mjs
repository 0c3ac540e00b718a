// Exports a node's metrics with the OpenTelemetry SDK.
import { diag, DiagConsoleLogger, DiagLogLevel, ValueType } from "@opentelemetry/api";
import { millisToHrTime } from "@opentelemetry/core";
import { OTLPMetricExporter } from "@opentelemetry/exporter-metrics-otlp-proto";
import * as resources from "@opentelemetry/resources";
import * as sdk from "@opentelemetry/sdk-metrics";
import { join } from "cluster-gossip";
import parsePrometheus from "parse-prometheus-text-format";

function histogram({ buckets, count, sum }) {
  const bounds = Object.keys(buckets).filter((bound) => bound !== "+Inf");
  bounds.sort((a, b) => a - b);
  // A Prometheus bucket includes all lower buckets, and an OpenTelemetry bucket does not.
  const totals = [...bounds.map((bound) => buckets[bound]), count].map(Number);
  const counts = totals.map((total, index) => total - (totals[index - 1] ?? 0));
  const boundaries = bounds.map(Number);
  return { buckets: { boundaries, counts }, count: Number(count), sum: Number(sum) };
}

function convert({ name, help, type, metrics }, startTime) {
  const endTime = millisToHrTime(Date.now());
  return {
    descriptor: { name, description: help, unit: "", valueType: ValueType.DOUBLE },
    dataPointType: sdk.DataPointType[type === "COUNTER" ? "SUM" : type],
    isMonotonic: type === "COUNTER",
    aggregationTemporality: sdk.AggregationTemporality.CUMULATIVE,
    dataPoints: metrics.map((sample) => ({
      startTime,
      endTime,
      attributes: sample.labels ?? {},
      value: type === "HISTOGRAM" ? histogram(sample) : Number(sample.value),
    })),
  };
}

function nodeProducer(node) {
  const startTime = millisToHrTime(Date.now());
  return {
    async collect() {
      const text = node.closed ? "" : node.metricsText();
      // The parser loses the sum and the count of a histogram if they have a label.
      const families = parsePrometheus(text.replace(/(_sum|_count)\{worker="\d+"\}/g, "$1"));
      const metrics = families.map((family) => convert(family, startTime));
      const scopeMetrics = [{ scope: { name: "cluster-gossip" }, metrics }];
      return { resourceMetrics: { resource: resources.emptyResource(), scopeMetrics }, errors: [] };
    },
  };
}

const node = await join("default");

diag.setLogger(new DiagConsoleLogger(), DiagLogLevel.WARN); // logs failed exports
const reader = new sdk.PeriodicExportingMetricReader({
  exporter: new OTLPMetricExporter(),
  exportIntervalMillis: Number(process.env.OTEL_METRIC_EXPORT_INTERVAL || 60_000),
  metricProducers: [nodeProducer(node)],
});
const resource = resources
  .defaultResource()
  .merge(resources.detectResources({ detectors: [resources.envDetector] }))
  .merge(resources.resourceFromAttributes({ "service.instance.id": node.id }));
export const provider = new sdk.MeterProvider({ resource, readers: [reader] });

setInterval(() => {}, 60_000); // stands in for your server, which keeps the process alive
