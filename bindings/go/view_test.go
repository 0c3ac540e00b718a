package clustergossip_test

import (
	"maps"
	"slices"
	"testing"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

func TestViewIsCurrentAtOnce(t *testing.T) {
	node := open(t, cg.Config{"id": "me"})
	set(t, node, "address", cg.Text("first"))
	view, err := node.View("address", cg.ViewHandlers{})
	must(t, err)
	if all := maps.Collect(view.All()); len(all) != 1 || all["me"].Value != cg.Text("first") {
		t.Errorf("all: %v", all)
	}
	set(t, node, "address", cg.Text("second"))
	if entry, found, err := view.Get("me"); !found || entry.Value != cg.Text("second") {
		t.Errorf("get: %v, %v", entry, err)
	}
	for _, member := range []string{"nobody", "", "a\x00b"} {
		if _, found, err := view.Get(member); found || err != nil {
			t.Errorf("get %q: %v, %v", member, found, err)
		}
	}
	must(t, node.Delete("address"))
	if count, err := view.Len(); count != 0 || err != nil {
		t.Errorf("len: %d, %v", count, err)
	}
	_, err = node.View("", cg.ViewHandlers{Added: func(cg.Change) {}})
	fails(t, "an empty key", err, cg.ErrInvalidKey)
	must(t, node.Close())
	_, err = view.Snapshot()
	fails(t, "a closed node", err, cg.ErrClosed)
}

func TestViewOfPrefixHasOnlyWhatItLists(t *testing.T) {
	node := open(t, cg.Config{"id": "me"})
	for _, key := range []string{"port:a", "port:b", "other"} {
		set(t, node, key, cg.Int(1))
	}
	must(t, node.Ban("somebody"))
	view, err := node.ViewPrefix("port:", cg.ViewHandlers{})
	must(t, err)
	var keys []string
	for name := range view.All() {
		set(t, node, "port:c", cg.Int(1))
		keys = append(keys, name.Member+" "+name.Key)
	}
	if !slices.Equal(keys, []string{"me port:a", "me port:b"}) {
		t.Errorf("a loop has %v", keys)
	}
	for _, each := range []struct {
		prefix, key string
		has         bool
	}{
		{"port:", "port:c", true}, {"port:", "other", false},
		{"", "cluster:banned", false}, {"cluster:", "cluster:banned", true},
	} {
		view, err := node.ViewPrefix(each.prefix, cg.ViewHandlers{})
		must(t, err)
		name := cg.MemberKey{Member: "me", Key: each.key}
		all, err := view.Snapshot()
		must(t, err)
		_, listed := all[name]
		if _, found, err := view.Get(name); found != each.has || listed != each.has {
			t.Errorf("%v: found %v, listed %v, %v", each, found, listed, err)
		}
	}
}

func TestViewEndsWithItsNode(t *testing.T) {
	node := open(t, nil)
	view, err := node.View("address", cg.ViewHandlers{Added: func(cg.Change) {}})
	must(t, err)
	must(t, node.Close())
	<-view.Done()
}

func TestViewHandlerMayCloseItsView(t *testing.T) {
	node := open(t, nil)
	set(t, node, "port:a", cg.Int(1))
	set(t, node, "port:b", cg.Int(2))
	made, calls := make(chan *cg.View[cg.MemberKey], 2), 0
	view, err := node.ViewPrefix("port:", cg.ViewHandlers{Added: func(cg.Change) {
		calls++
		(<-made).Close()
	}})
	must(t, err)
	made <- view
	made <- view
	<-view.Done()
	if calls != 1 {
		t.Errorf("%d calls", calls)
	}
}

func TestFilterMakesView(t *testing.T) {
	node := open(t, nil)
	set(t, node, "key", cg.Int(1))
	changes := collect(t, subscribe(t, node, cg.Filter{Key: "key", View: true}), 2)
	if changes[0].View() != cg.ViewAdded || changes[1].Kind != cg.KindInitialDone {
		t.Errorf("%v", changes)
	}
	plain := collect(t, subscribe(t, node, cg.Filter{Key: "key", Initial: true}), 1)
	if plain[0].View() != 0 {
		t.Errorf("%v", plain)
	}
}
