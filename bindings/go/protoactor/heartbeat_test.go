package protoactor

import (
	"testing"

	"github.com/asynkron/protoactor-go/cluster"
	"google.golang.org/protobuf/types/known/wrapperspb"

	clustergossip "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

func TestHeartbeatQueryListsEachPresentMember(t *testing.T) {
	busy := open(t, "busy", "")
	idle := open(t, "idle", busy.Address())
	if err := busy.Reconfigure(clustergossip.Config{"heartbeat_interval": "50ms"}); err != nil {
		t.Fatal(err)
	}
	if err := busy.SetStatistic("user", 2); err != nil {
		t.Fatal(err)
	}
	gossip := NewGossiper(idle)
	until(t, "the statistic has arrived", func() bool {
		found, err := idle.Heartbeats()
		return err == nil && len(found) == 1
	})
	for _, key := range []string{cluster.HeartbeatKey, "cluster:heartbeat"} {
		state, err := gossip.GetState(key)
		if err != nil || len(state) != 2 {
			t.Fatalf("%s has %v, error %v", key, state, err)
		}
		for member, users := range map[string]int64{"busy": 2, "idle": 0} {
			var heartbeat cluster.MemberHeartbeat
			err := state[member].Value.UnmarshalTo(&heartbeat)
			if err != nil || heartbeat.ActorStatistics.ActorCount["user"] != users {
				t.Errorf("%s of %s is %v, error %v", key, member, &heartbeat, err)
			}
		}
	}
	gossip.SetState(cluster.HeartbeatKey, wrapperspb.String("own"))
	state, err := gossip.GetState(cluster.HeartbeatKey)
	if err != nil || text(t, state["idle"].GetValue()) != "own" {
		t.Errorf("the program's own value became %v, error %v", state, err)
	}
}
