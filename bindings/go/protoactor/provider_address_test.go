package protoactor

import (
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/cluster"

	clustergossip "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

// The advertised address. The remotes listen on other ports.
const (
	sharedAddress = "127.0.0.1:9"
	conflict      = "both advertise " + sharedAddress
)

// errorLog keeps the errors that an actor system logs.
type errorLog struct {
	mutex sync.Mutex
	text  strings.Builder
}

func (l *errorLog) Write(line []byte) (int, error) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.text.Write(line)
}

func (l *errorLog) has(part string) bool {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return strings.Contains(l.text.String(), part)
}

// startAt starts a member that advertises an address, or its own if that is empty.
func startAt(t *testing.T, seed *system, address string,
	options clustergossip.Options) (s *system, err error) {
	s = newSystemWith(t, seed, options)
	s.Config.RemoteConfig.AdvertisedHost = address
	defer func() { err, _ = recover().(error) }()
	s.StartMember()
	return s, nil
}

func TestAddressConflictAfterTheStartIsOnlyLogged(t *testing.T) {
	first, _ := startAt(t, nil, sharedAddress, clustergossip.Options{})
	node := first.provider.Node()
	own, _, err := node.GetFrom(first.id(), memberKey)
	if err == nil {
		_, err = open(t, "rival", node.Address()).Set(memberKey, own.Value)
	}
	if err != nil {
		t.Fatal(err)
	}
	until(t, "it is logged", func() bool { return first.log.has(conflict) })
	if err := first.provider.Err(); err != nil {
		t.Error(err)
	}
}

func TestAddressConflictFailsTheStart(t *testing.T) {
	options := clustergossip.Options{}
	first, _ := startAt(t, nil, sharedAddress, options)
	second, err := startAt(t, first, sharedAddress, options)
	if !errors.Is(err, clustergossip.ErrBadSetting) || !strings.Contains(err.Error(), conflict) {
		t.Fatalf("the error is %v", err)
	}
	if second.provider.Err() == nil || first.provider.Err() != nil {
		t.Errorf("the reasons are %v and %v", first.provider.Err(), second.provider.Err())
	}
	if !second.log.has(conflict) {
		t.Error("the conflict is not logged")
	}
}

func TestRestartAtTheSameAddressIsNoConflict(t *testing.T) {
	for _, rule := range []string{"majority", "local"} {
		t.Run(rule, func(t *testing.T) {
			options := clustergossip.Options{RosterRule: rule}
			first, _ := startAt(t, nil, "", options)
			crashed, _ := startAt(t, first, sharedAddress, options)
			first.lists(t, first.id(), crashed.id())
			_ = crashed.provider.Shutdown(false)
			restarted, err := startAt(t, first, sharedAddress, options)
			if err != nil || restarted.log.has(conflict) {
				t.Fatalf("the restart is a conflict: %v", err)
			}
			restarted.lists(t, first.id(), restarted.id())
		})
	}
}

func TestProviderOwnsNoKeysUnlessItHasAWeight(t *testing.T) {
	three := 3
	for expected, options := range map[string]clustergossip.Options{
		"0": {}, "3": {Weight: &three},
	} {
		s, _ := startAt(t, nil, "", options)
		if weight, err := s.provider.Node().Setting("weight"); weight != expected {
			t.Errorf("the weight is %s instead of %s, error %v", weight, expected, err)
		}
	}
}

func TestActorCountsReachOtherProcesses(t *testing.T) {
	options := clustergossip.Options{HeartbeatInterval: 10 * time.Millisecond}
	s := newSystemWith(t, nil, options, "user")
	s.StartMember()
	s.reaches(t, "user", s)
	reader := NewGossiper(open(t, "reader", s.provider.Node().Address()))
	until(t, "the count arrives", func() bool {
		var heartbeat cluster.MemberHeartbeat
		state, _ := reader.GetState(cluster.HeartbeatKey)
		return state[s.id()].GetValue().UnmarshalTo(&heartbeat) == nil &&
			heartbeat.GetActorStatistics().GetActorCount()["user"] == 1
	})
}
