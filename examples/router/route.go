package main

import (
	"errors"
	"net/http"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
	"github.com/cluster-gossip/cluster-gossip/bindings/go/gossiphttp"
	"github.com/cluster-gossip/cluster-gossip/bindings/go/pb"
)

type router struct {
	node      *cg.Node
	zone      string
	transport http.RoundTripper
}

// RoundTrip prefers a worker with free capacity in this zone, then one elsewhere, then a busy one.
func (r router) RoundTrip(request *http.Request) (response *http.Response, err error) {
	// If these reads fail, so does the transport, which reports the reason.
	workers, _ := r.node.Service("model").Instances()
	loads, _ := pb.Get[*Load](r.node, "load")
	var busy []string
	for _, worker := range workers {
		if load := loads[worker.Member]; load.GetActive() >= load.GetCapacity() {
			busy = append(busy, worker.URL)
		}
	}
	free, local := cg.Exclude(busy...), cg.WithTag("zone", r.zone)
	for _, options := range [][]cg.PickOption{{free, local}, {free}, {}} {
		if session := request.Header.Get("Session"); session != "" {
			options = append(options, cg.ByKey(session))
		}
		ctx := gossiphttp.WithPick(request.Context(), options...)
		response, err = r.transport.RoundTrip(request.WithContext(ctx))
		if !errors.Is(err, cg.ErrNotFound) {
			break
		}
	}
	return response, err
}
