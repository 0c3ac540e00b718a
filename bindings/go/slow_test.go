//go:build slow

// These tests wait for the fixed time limits of the library.

package clustergossip_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

func TestJoinExplainsItsTimeout(t *testing.T) {
	config := neverSynced(t)
	_, err := cg.Join(patient(t), cluster(), config)
	failsWith(t, err, cg.ErrTimeout, config["seeds"].(string))
}

func TestHungCheckTimesOutAndDoesNotPileUp(t *testing.T) {
	var calls atomic.Int32
	node, release := join(patient(t), t), make(chan struct{})
	_, err := node.RegisterService("web", "x", cg.Check(func(context.Context) error {
		calls.Add(1)
		<-release
		return nil
	}))
	must(t, err)
	untilReason(t, node, "web", "has not returned within 5 s")
	time.Sleep(3 * time.Second) // More than the pause between checks.
	if calls.Load() != 1 {
		t.Error("checks pile up:", calls.Load())
	}
	close(release)
	until(t, "it is published", func() bool { return isPublished(node, "web") })
}
