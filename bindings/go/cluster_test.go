package clustergossip_test

import (
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

// bansOf returns the bans in force, as a node knows them.
func bansOf(t testing.TB, node *cg.Node) []cg.Ban {
	t.Helper()
	bans, err := node.Bans()
	must(t, err)
	return bans
}

// heartbeatsOf returns the statistics of all members, as a node knows them.
func heartbeatsOf(t testing.TB, node *cg.Node,
	options ...cg.ReadOption) map[string]map[string]int64 {
	t.Helper()
	found, err := node.Heartbeats(options...)
	must(t, err)
	return found
}

func TestBanHasReasonAndTimeLeft(t *testing.T) {
	node := open(t, cg.Config{})
	must(t, node.BanWith("x", cg.BanOptions{Reason: "disk full", Duration: time.Hour}))
	ban := bansOf(t, node)[0]
	if ban.Reason != "disk full" || ban.Left < time.Hour/2 || ban.Left > time.Hour {
		t.Errorf("the ban: %+v", ban)
	}
	fails(t, "negative", node.BanWith("x", cg.BanOptions{Duration: -1}), cg.ErrInvalidArgument)
}

func TestMisuseOfBansAndStatistics(t *testing.T) {
	node := open(t, cg.Config{"id": "own"})
	err := node.Ban("own")
	fails(t, "a ban of the node itself", err, cg.ErrInvalidArgument)
	if !strings.Contains(err.Error(), "itself") {
		t.Errorf("the error says %q", err)
	}
	must(t, node.Unban("nobody"))
	must(t, node.DeleteStatistic("none"))
	for _, wrong := range []string{"", "a\x00b", strings.Repeat("n", 256), "\xff"} {
		fails(t, fmt.Sprintf("ban %q", wrong), node.Ban(wrong), cg.ErrInvalidArgument)
		fails(t, fmt.Sprintf("statistic %q", wrong), node.SetStatistic(wrong, 1),
			cg.ErrInvalidArgument)
		fails(t, fmt.Sprintf("delete statistic %q", wrong), node.DeleteStatistic(wrong),
			cg.ErrInvalidArgument)
	}
	fails(t, "unban", node.Unban("a\x00b"), cg.ErrInvalidArgument)
	for i := range 1024 {
		must(t, node.SetStatistic(fmt.Sprint(i), int64(i)))
	}
	fails(t, "one statistic too many", node.SetStatistic("one more", 1), cg.ErrLimit)
	must(t, node.DeleteStatistic("5"))
	must(t, node.SetStatistic("one more", 1))
	must(t, node.Close())
	_, bansErr := node.Bans()
	_, heartbeatsErr := node.Heartbeats()
	for what, err := range map[string]error{
		"ban": node.Ban("x"), "unban": node.Unban("x"), "bans": bansErr,
		"heartbeats": heartbeatsErr, "set a statistic": node.SetStatistic("n", 1),
		"delete a statistic": node.DeleteStatistic("n"),
	} {
		fails(t, what, err, cg.ErrClosed)
	}
}

func TestStatisticsAreReadByAll(t *testing.T) {
	name := cluster()
	first := open(t, cg.Config{"cluster": name, "id": "first", "heartbeat_interval": "50ms"})
	second := open(t, cg.Config{"cluster": name, "id": "second", "seeds": first.Address()})
	must(t, first.SetStatistic("actors", math.MinInt64))
	must(t, first.SetStatistic("größe", math.MaxInt64))
	both := map[string]map[string]int64{"first": {"actors": math.MinInt64, "größe": math.MaxInt64}}
	for _, node := range []*cg.Node{first, second} {
		until(t, "they are read",
			func() bool { return reflect.DeepEqual(heartbeatsOf(t, node), both) })
	}
	must(t, first.DeleteStatistic("actors"))
	must(t, second.SetStatistic("zero", 0))
	changed := map[string]map[string]int64{"first": {"größe": math.MaxInt64}, "second": {"zero": 0}}
	until(t, "changes are read",
		func() bool { return reflect.DeepEqual(heartbeatsOf(t, second), changed) })
	must(t, first.Kill())
	living := map[string]map[string]int64{"second": {"zero": 0}}
	until(t, "the dead are left out",
		func() bool { return reflect.DeepEqual(heartbeatsOf(t, second), living) })
	if found := heartbeatsOf(t, second, cg.Departed()); !reflect.DeepEqual(found, changed) {
		t.Errorf("with the departed: %v", found)
	}
}
