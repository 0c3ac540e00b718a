package clustergossip_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

// share writes a shared value and waits until all members hold it.
func share(t *testing.T, node *cg.Node, key string, value cg.Value, options ...cg.SetOption) {
	t.Helper()
	seq, err := node.Share(key, value, options...)
	must(t, err)
	must(t, node.WaitHeld(patient(t), seq, cg.HeldByAll()))
}

func shared(t *testing.T, node *cg.Node, key string) cg.Entry {
	t.Helper()
	entry, found, err := node.GetShared(key)
	must(t, err)
	if found != (entry.Value != nil) {
		t.Errorf("found is %v for %v", found, entry)
	}
	return entry
}

func TestSharedValuesOutliveTheirWriter(t *testing.T) {
	nodes := synced(t, cg.Config{"id": "reader"}, cg.Config{"id": "writer"})
	values := []cg.Value{cg.Bytes{0, 1}, cg.Bytes(nil), cg.Text("é"), cg.Bool(true), cg.Int(-7),
		cg.Float(0.5), cg.JSON(`{"a":1}`), cg.Message{TypeURL: "a/b.C", Bytes: []byte{8, 1}}}
	for at, value := range values {
		share(t, nodes[1], fmt.Sprint("flags/", at), value)
	}
	share(t, nodes[1], "other", cg.Int(1))
	set(t, nodes[0], "flags/own", cg.Int(1))
	must(t, nodes[1].Close())
	entries, err := nodes[0].SharedEntries("flags/")
	if err != nil || len(entries) != len(values) {
		t.Fatalf("the entries are %v: %v", entries, err)
	}
	for at, entry := range entries {
		if !cg.Equal(entry.Value, values[at]) || entry.Member != "writer" ||
			!cg.Equal(shared(t, nodes[0], entry.Key).Value, values[at]) {
			t.Errorf("%v is read as %v", values[at], entry)
		}
	}
	_, err = nodes[0].Unshare("other")
	must(t, err)
	if entry := shared(t, nodes[0], "other"); entry.Value != nil {
		t.Errorf("%v is left", entry)
	}
}

func TestShareTakesTheOptionsOfSet(t *testing.T) {
	node := open(t, nil)
	share(t, node, "same", cg.Int(1))
	stamp := shared(t, node, "same").Seq
	share(t, node, "same", cg.Int(1), cg.IfChanged())
	if after := shared(t, node, "same").Seq; after != stamp {
		t.Errorf("stamp %d became %d", stamp, after)
	}
	_, err := node.Share("brief", cg.Int(1), cg.TTL(10*time.Millisecond))
	must(t, err)
	until(t, "it expires", func() bool { return shared(t, node, "brief").Value == nil })
}

func TestSharedViewHasOneRowForEachKey(t *testing.T) {
	nodes := synced(t, cg.Config{"id": "a"}, cg.Config{"id": "b"})
	share(t, nodes[0], "flags/x", cg.Int(1))
	share(t, nodes[0], "other", cg.Int(1))
	calls := make(chan cg.Change, 9)
	report := func(change cg.Change) { calls <- change }
	view, err := nodes[0].ViewShared("flags/",
		cg.ViewHandlers{Added: report, Changed: report, Removed: report})
	must(t, err)
	defer view.Close()
	expect := func(step cg.ViewChange, value cg.Value, rows int) {
		t.Helper()
		change := receive(t, calls)
		if change.View() != step || change.Key != "flags/x" || change.Value != value {
			t.Errorf("%v of %v, not %v of %v", change.View(), change.Entry, step, value)
		}
		if all, err := view.Snapshot(); err != nil || len(all) != rows ||
			rows > 0 && all["flags/x"].Value != value {
			t.Errorf("the view has %v: %v", all, err)
		}
	}
	expect(cg.ViewAdded, cg.Int(1), 1)
	share(t, nodes[1], "flags/x", cg.Int(2))
	expect(cg.ViewChanged, cg.Int(2), 1)
	if entry, _, err := view.Get("flags/x"); err != nil || entry.Member != "b" {
		t.Errorf("the row is %v: %v", entry, err)
	}
	if _, found, err := view.Get("other"); found || err != nil {
		t.Errorf("the view has a key without its prefix: %v", err)
	}
	_, err = nodes[1].Unshare("flags/x")
	must(t, err)
	expect(cg.ViewRemoved, cg.Int(2), 0)
}

func TestSharedFilterLeavesOutEntriesOfMembers(t *testing.T) {
	node := open(t, nil)
	changes := subscribe(t, node, cg.Filter{Key: "key", Shared: true})
	set(t, node, "key", cg.Text("own"))
	share(t, node, "key", cg.Text("shared"))
	if change := collect(t, changes, 1)[0]; change.Value != cg.Text("shared") {
		t.Errorf("the change is %v", change)
	}
	_, err := node.Subscribe(cg.Filter{Member: "a", Shared: true})
	failsWith(t, err, cg.ErrInvalidArgument, "member")
}

func TestSharedErrorsNameTheProblem(t *testing.T) {
	node := open(t, cg.Config{"max_shared_size": 1024})
	_, err := node.Share("key", make(cg.Bytes, 2000))
	failsWith(t, err, cg.ErrLimit, "max_shared_size")
	_, err = node.Share(strings.Repeat("k", 247), cg.Int(1))
	failsWith(t, err, cg.ErrInvalidKey, "246")
	_, err = node.Share("key", nil)
	failsWith(t, err, cg.ErrInvalidArgument, "nil")
	_, err = node.Share("key", cg.Int(1), cg.TTL(-time.Second))
	failsWith(t, err, cg.ErrInvalidArgument, "-1000")
	_, err = node.Unshare("key")
	fails(t, "no such value", err, cg.ErrNotFound)
	_, _, err = node.GetShared("")
	failsWith(t, err, cg.ErrInvalidKey, "empty")

	early := unsynced(t)
	_, err = early.Share("key", cg.Int(1))
	fails(t, "an early write", err, cg.ErrNotReady)
	view, err := early.ViewShared("", cg.ViewHandlers{Added: func(cg.Change) {}})
	must(t, err)
	defer view.Close()
	_, _, err = view.Get("key")
	fails(t, "an early read", err, cg.ErrNotReady)
}
