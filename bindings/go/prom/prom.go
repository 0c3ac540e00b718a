// Package prom adds the metrics of a node to those of a program that uses
// github.com/prometheus/client_golang:
//
//	gatherers := prometheus.Gatherers{prometheus.DefaultGatherer, prom.Gatherer(node)}
//	http.Handle("/metrics", promhttp.HandlerFor(gatherers, promhttp.HandlerOpts{}))
//
// It is a separate module, so that other programs do not need Prometheus' packages.
package prom

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	clustergossip "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

// Gatherer returns the metrics of a node each time that they are gathered. A closed node has none.
// Each series has the label worker, which is the node's port.
func Gatherer(node *clustergossip.Node) prometheus.Gatherer {
	return prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		text, err := node.MetricsText()
		if errors.Is(err, clustergossip.ErrClosed) {
			return nil, nil
		}
		if err != nil {
			return nil, fmt.Errorf("reading the metrics of the node: %w", err)
		}
		parser := expfmt.NewTextParser(model.LegacyValidation)
		families, err := parser.TextToMetricFamilies(strings.NewReader(text))
		if err != nil {
			return nil, fmt.Errorf("parsing the metrics of the node: %w", err)
		}
		names := slices.Sorted(maps.Keys(families))
		sorted := make([]*dto.MetricFamily, len(names))
		for i, name := range names {
			sorted[i] = families[name]
		}
		return sorted, nil
	})
}
