package clustergossip_test

import (
	"fmt"
	"testing"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

// The cost of reading one change of a burst of distinct keys, in each way.
func BenchmarkBurst(b *testing.B) {
	burst := func(b *testing.B) *cg.Node {
		node := open(b, nil)
		for i := range b.N {
			set(b, node, fmt.Sprint("key:", i), cg.Bytes(make([]byte, 100)))
		}
		b.ReportAllocs()
		return node
	}
	b.Run("Take", func(b *testing.B) {
		subscription, ctx := subscribe(b, burst(b), cg.Filter{Initial: true}), patient(b)
		b.ResetTimer()
		for seen := 0; seen < b.N; {
			changes, err := subscription.Take(ctx)
			must(b, err)
			seen += len(changes)
		}
		b.StopTimer()
	})
	b.Run("All", func(b *testing.B) {
		subscription := subscribe(b, burst(b), cg.Filter{Initial: true})
		b.ResetTimer()
		for change, err := range subscription.All(patient(b)) {
			if err != nil || change.Kind == cg.KindInitialDone {
				must(b, err)
				break
			}
		}
		b.StopTimer()
	})
	b.Run("Changes", func(b *testing.B) {
		changes, err := burst(b).Changes(patient(b), cg.Filter{Initial: true})
		must(b, err)
		b.ResetTimer()
		for range b.N {
			<-changes
		}
		b.StopTimer()
	})
}

// The cost of one request and its reply, at both nodes together.
func BenchmarkRequest(b *testing.B) {
	caller, server := pair(b)
	ctx := patient(b)
	echo := func(request cg.Change) (cg.Value, error) { return request.Value, nil }
	must(b, server.OnRequest(ctx, "t", echo))
	must(b, server.WaitListening(ctx))
	must(b, caller.WaitSynced(ctx))
	b.ReportAllocs()
	for b.Loop() {
		_, err := caller.Request(ctx, cg.ToAny(), "t", cg.Int(1))
		must(b, err)
	}
}
