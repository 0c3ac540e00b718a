package protoactor

import (
	"sync"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/cluster"
	"github.com/asynkron/protoactor-go/cluster/identitylookup/disthash"

	clustergossip "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

// Proto.Actor's own wait for its actors. It applies if the node is closed, or if roster_timeout is
// 0 and would leave the actors no time.
const fallbackStopTimeout = 10 * time.Second

// actors stops the virtual actors of a member, once.
type actors struct {
	system *actor.ActorSystem
	lookup cluster.IdentityLookup
	node   *clustergossip.Node
	once   sync.Once
}

func newActors(c *cluster.Cluster, node *clustergossip.Node) *actors {
	return &actors{system: c.ActorSystem, lookup: c.IdentityLookup, node: node}
}

// stop waits for the actors for as long as Proto.Actor does.
func (a *actors) stop() {
	a.once.Do(a.lookup.Shutdown)
}

// stopExcluded gives the actors half of roster_timeout, after which the majority takes them over.
// It returns false if an actor still runs, for example in a call across the partition.
func (a *actors) stopExcluded() (isClean bool) {
	a.once.Do(func() {
		timeout := a.stopTimeout()
		deadline, returned := time.Now().Add(timeout), make(chan struct{})
		go func() {
			defer close(returned)
			a.lookup.Shutdown()
		}()
		select {
		case <-returned:
			// Proto.Actor may have given up sooner.
			for a.areRunning() && time.Now().Before(deadline) {
				time.Sleep(stopInterval)
			}
			isClean = !a.areRunning()
		case <-time.After(timeout):
		}
		if !isClean {
			a.system.Logger().Error(
				"The actors did not stop in time (see roster_timeout)", "timeout", timeout)
		}
	})
	return isClean
}

// areRunning reports whether the parent of the virtual actors still exists.
func (a *actors) areRunning() bool {
	_, exists := a.system.ProcessRegistry.GetLocal(disthash.PartitionActivatorActorName)
	return exists
}

func (a *actors) stopTimeout() time.Duration {
	if text, err := a.node.Setting("roster_timeout"); err == nil {
		if timeout, err := time.ParseDuration(text); err == nil && timeout > 0 {
			return timeout / 2
		}
	}
	return fallbackStopTimeout
}
