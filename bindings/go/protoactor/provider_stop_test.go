package protoactor

import (
	"errors"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	clustergossip "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

func (s *system) ends(t *testing.T, reason error) {
	t.Helper()
	until(t, "the provider is done", func() bool {
		select {
		case <-s.provider.Done():
			return true
		default:
			return false
		}
	})
	if err := s.provider.Err(); !errors.Is(err, reason) {
		t.Errorf("the reason is %v, not %v", err, reason)
	}
}

func (s *system) hasStopped(t *testing.T, pid *actor.PID) {
	t.Helper()
	if _, isActive := s.ActorSystem.ProcessRegistry.GetLocal(pid.Id); isActive {
		t.Error("the actor is still active")
	}
	if !s.ActorSystem.IsStopped() {
		t.Error("the actor system still runs")
	}
}

func TestProviderStopsBannedMember(t *testing.T) {
	first := member(t, nil)
	second := member(t, first, "user")
	pid := second.Get("one", "user")
	if err := first.provider.Node().Ban(second.id()); err != nil {
		t.Fatal(err)
	}
	second.ends(t, clustergossip.ErrBanned)
	second.hasStopped(t, pid)
	first.lists(t, first.id())
	// It would block the member that runs on.
	second.lists(t, first.id(), second.id())
	// The deferred call of a program must not panic.
	second.Shutdown(true)
	if !second.ActorSystem.IsStopped() {
		t.Error("the actor system runs again")
	}
}

func TestProviderStopsClientWhoseNodeEnded(t *testing.T) {
	client := newSystem(t, member(t, nil))
	client.StartClient()
	if err := client.provider.Node().Kill(); err != nil {
		t.Fatal(err)
	}
	client.ends(t, clustergossip.ErrClosed)
	if !client.ActorSystem.IsStopped() {
		t.Error("the actor system still runs")
	}
}

func TestProviderStoppedByProgramHasNoReason(t *testing.T) {
	only := member(t, nil, "user")
	pid := only.Get("one", "user")
	only.Shutdown(true)
	only.ends(t, nil)
	only.hasStopped(t, pid)
}

func TestProviderWithoutAdmissionDoesNotStart(t *testing.T) {
	s := newSystem(t, nil)
	// A seed of another cluster admits nobody.
	s.provider = NewProvider(clustergossip.Options{
		Bind: "127.0.0.1:0", Cluster: "other", Seeds: []string{open(t, "seed", "").Address()},
		RosterJoinTimeout: clustergossip.Ptr(300 * time.Millisecond),
	})
	s.Config.ClusterProvider = s.provider
	defer func() {
		if err, _ := recover().(error); !errors.Is(err, clustergossip.ErrExcluded) {
			t.Errorf("the start ends with %v", err)
		}
		s.ends(t, clustergossip.ErrExcluded)
		s.lists(t)
	}()
	s.StartMember()
}

func TestProviderListsOneMemberPerAddress(t *testing.T) {
	first := member(t, nil)
	node := first.provider.Node()
	publish := func(id string, value clustergossip.Value) {
		if _, err := open(t, id, node.Address()).Set(memberKey, value); err != nil {
			t.Fatal(err)
		}
	}
	own, _, err := node.GetFrom(first.id(), memberKey)
	if err != nil {
		t.Fatal(err)
	}
	publish("rival", own.Value)
	other := clustergossip.JSON(`{"host":"127.0.0.1","port":9,"kinds":[]}`)
	publish("old", other)
	first.lists(t, first.id(), "old")
	publish("new", other)
	first.lists(t, first.id(), "new")
	if left := first.topology.Load().Left; len(left) > 0 {
		t.Errorf("%v left in the same update", left)
	}
}
