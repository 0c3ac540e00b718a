package protoactor

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/cluster"

	clustergossip "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

// saver starts a member with an active actor that calls save when it stops.
func saver(t *testing.T, seed *system, save func(*system)) *system {
	s := newSystem(t, seed)
	s.Config.Kinds["user"] = cluster.NewKind("user", actor.PropsFromFunc(func(ctx actor.Context) {
		if _, is := ctx.Message().(*actor.Stopping); is {
			save(s)
		}
	}))
	s.StartMember()
	if s.Get("one", "user") == nil {
		t.Fatal("the actor is not active")
	}
	return s
}

func TestProviderLeavesAfterActorsHaveSaved(t *testing.T) {
	saved := make(chan error, 1)
	only := saver(t, nil, func(s *system) {
		// Lets the provider notice that the actor system has stopped.
		time.Sleep(2 * stopInterval)
		_, err := s.provider.Node().Set("state", clustergossip.Text("saved"))
		saved <- err
	})
	go only.Shutdown(true)
	only.ends(t, nil)
	if len(saved) == 0 {
		t.Error("the provider is done before the actor has saved")
	}
	if err := <-saved; err != nil {
		t.Errorf("the node left before the actor had saved: %v", err)
	}
}

func TestProviderGivesHungActorsHalfOfRosterTimeout(t *testing.T) {
	first := member(t, nil)
	second := saver(t, first, func(*system) { <-t.Context().Done() })
	shorter := clustergossip.Config{"roster_timeout": "600ms"}
	if err := second.provider.Node().Reconfigure(shorter); err != nil {
		t.Fatal(err)
	}
	if timeout := second.provider.actors.Load().stopTimeout(); timeout != 300*time.Millisecond {
		t.Errorf("the actors get %v", timeout)
	}
	if err := first.provider.Node().Ban(second.id()); err != nil {
		t.Fatal(err)
	}
	second.ends(t, clustergossip.ErrBanned)
}

func TestProviderStartEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	s := newSystem(t, nil)
	s.provider = NewProviderContext(ctx,
		clustergossip.Options{Bind: "127.0.0.1:0", RosterFounders: 2})
	s.Config.ClusterProvider = s.provider
	defer func() {
		if err, _ := recover().(error); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the start ends with %v", err)
		}
		s.ends(t, nil)
	}()
	s.StartMember()
}
