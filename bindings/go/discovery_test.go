package clustergossip_test

import (
	"fmt"
	"testing"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

func TestInstancesAreListedWatchedAndPickedByConditions(t *testing.T) {
	nodes := synced(t, cg.Config{"zone": "a", "name": "first", "tags": "model=large"}, cg.Config{})
	web, lists := nodes[1].Service("web"), make(chan []cg.Instance, 8)
	must(t, web.OnChange(patient(t), func(all []cg.Instance) { lists <- all }))
	var all []cg.Instance
	for i, endpoint := range []string{"first", "second"} {
		_, err := nodes[i].RegisterService("web", endpoint)
		must(t, err)
	}
	until(t, "the handler has both", func() bool {
		if len(lists) > 0 {
			all = <-lists
		}
		return len(all) == 2
	})
	expected := "{first " + nodes[0].ID() + " first a map[model:large zone:a] healthy}"
	if actual := fmt.Sprint(all[0]); actual != expected {
		t.Errorf("got %s, expected %s", actual, expected)
	}
	keyed, _ := web.Pick(cg.ByKey(""))
	for range 2 {
		tagged, _ := web.Pick(cg.WithTag("zone", "a"), cg.WithTag("model", "large"))
		other, _ := web.Pick(cg.Exclude("first"))
		again, err := web.Pick(cg.ByKey(""))
		if tagged != "first" || other != "second" || again != keyed || err != nil {
			t.Error(tagged, other, again, err)
		}
	}
	_, err := web.Pick(cg.Exclude("first"), cg.Exclude("second"))
	failsWith(t, err, cg.ErrNotFound, "other than")
	_, err = web.Pick(cg.Exclude("a\x00b"))
	failsWith(t, err, cg.ErrInvalidArgument, "zero byte")
	err = nodes[1].Service("").OnChange(patient(t), func([]cg.Instance) {})
	failsWith(t, err, cg.ErrInvalidArgument, "service name")
}
