package prom_test

import (
	"io"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	clustergossip "github.com/cluster-gossip/cluster-gossip/bindings/go"
	"github.com/cluster-gossip/cluster-gossip/bindings/go/prom"
)

func TestGatherer(t *testing.T) {
	node, err := clustergossip.Open(clustergossip.Config{"bind": "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	registry := prometheus.NewRegistry()
	own := prometheus.NewCounter(prometheus.CounterOpts{Name: "orders_total"})
	registry.MustRegister(own)
	gatherers := prometheus.Gatherers{registry, prom.Gatherer(node)}
	scrape := func() string {
		answer := httptest.NewRecorder()
		promhttp.HandlerFor(gatherers, promhttp.HandlerOpts{}).
			ServeHTTP(answer, httptest.NewRequest("GET", "/metrics", nil))
		text, err := io.ReadAll(answer.Result().Body)
		if err != nil || answer.Code != 200 {
			t.Fatal(answer.Code, err, string(text))
		}
		return string(text)
	}
	text := scrape()
	worker := `worker="` + strings.TrimPrefix(node.Address(), "127.0.0.1:") + `"`
	for _, series := range []string{
		"orders_total 0\n",
		`cluster_gossip_members{status="alive",` + worker + "} 1\n",
		"cluster_gossip_frames_total{direction=\"sent\",",
		`cluster_gossip_rtt_seconds_bucket{` + worker + `,le="+Inf"} 0` + "\n",
	} {
		if !strings.Contains(text, series) {
			t.Errorf("%q is missing in:\n%s", series, text)
		}
	}
	if err := node.Close(); err != nil {
		t.Fatal(err)
	}
	if text := scrape(); strings.Contains(text, "cluster_gossip") {
		t.Errorf("a closed node has metrics:\n%s", text)
	}
}
