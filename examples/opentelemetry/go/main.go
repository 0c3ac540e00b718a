// Command telemetry exports a node's metrics with the OpenTelemetry SDK.
package main

import (
	"context"
	"log"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	bridge "go.opentelemetry.io/contrib/bridges/prometheus"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetrichttp"
	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/resource"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
	"github.com/cluster-gossip/cluster-gossip/bindings/go/prom"
)

func run(ctx context.Context) error {
	node, err := cg.Join(ctx, "default")
	if err != nil {
		return err
	}
	defer node.Close()

	exporter, err := otlpmetrichttp.New(ctx)
	if err != nil {
		return err
	}
	producer := bridge.NewMetricProducer(bridge.WithGatherer(prom.Gatherer(node)))
	instance := resource.NewSchemaless(attribute.String("service.instance.id", node.ID()))
	provider := metric.NewMeterProvider(
		metric.WithReader(metric.NewPeriodicReader(exporter, metric.WithProducer(producer))),
		metric.WithResource(instance),
	)
	<-ctx.Done() // Your application runs here.

	// The node closes first, so that an unreachable collector cannot delay its departure.
	err = node.Close()
	flush, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	if err := provider.Shutdown(flush); err != nil {
		slog.Warn("the last export failed", "error", err)
	}
	return err
}

func main() {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // It is ignored under nohup.
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	defer stop()
	if err := run(ctx); err != nil {
		log.Fatal(err)
	}
}
