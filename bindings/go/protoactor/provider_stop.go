package protoactor

import (
	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/cluster"
)

// stopCluster stops the actors, calls leave, and closes Proto.Actor's connections.
//
// It does not use Cluster.Shutdown. That panics for a client, and it leaves first, so the actors
// would run on while a node that is cut off waits for acknowledgements.
func stopCluster(c *cluster.Cluster, actors *actors, leave func()) {
	system := c.ActorSystem
	hasStopped, done := false, make(chan struct{})
	defer close(done)
	beforeShutdown(c, func() {
		// Cluster.Shutdown panics if its actor system has stopped, and programs defer that call.
		// So it gets a spare one to stop.
		if <-done; hasStopped {
			spare := actor.NewActorSystemWithConfig(system.Config)
			spare.ID, spare.ProcessRegistry.Address = system.ID, system.Address()
			c.ActorSystem = spare
		}
	})
	if hasStopped = stopSystem(system); hasStopped {
		isClean := actors.stopExcluded()
		leave()
		// A graceful shutdown can take 10 s, during which the remaining actors would keep running.
		c.Remote.Shutdown(isClean)
	}
}

// beforeShutdown stops Proto.Actor's gossip, and makes Cluster.Shutdown call hook first. The first
// step of that method is a message to the gossip actor, and so becomes a dead letter.
func beforeShutdown(c *cluster.Cluster, hook func()) {
	system := c.ActorSystem
	system.EventStream.Subscribe(func(event any) {
		if letter, is := event.(*actor.DeadLetterEvent); is {
			state, is := letter.Message.(*cluster.SetGossipState)
			if is && state.GossipStateKey == cluster.GracefullyLeftKey {
				hook()
			}
		}
	})
	// If it fails, the actors must stop all the same.
	_ = system.Root.StopFuture(system.NewLocalPID(c.Gossip.GossipActorName)).Wait()
}

// stopSystem returns false if the program was first, which Proto.Actor shows only by a panic.
func stopSystem(system *actor.ActorSystem) (isFirst bool) {
	defer func() { isFirst = recover() == nil }()
	system.Shutdown()
	return
}
