package clustergossip_test

import (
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

func TestSharedViewIsReadByKey(t *testing.T) {
	node := open(t, nil)
	share(t, node, "flags/x", cg.Int(1))
	share(t, node, "other", cg.Int(1))
	view, err := node.ViewShared("flags/", cg.ViewHandlers{})
	must(t, err)
	all, err := view.Snapshot()
	if err != nil || len(all) != 1 || all["flags/x"].Value != cg.Int(1) {
		t.Errorf("the view has %v: %v", all, err)
	}
	for key, wanted := range map[string]bool{"flags/x": true, "other": false} {
		if _, found, err := view.Get(key); found != wanted || err != nil {
			t.Errorf("%s is found: %v, %v", key, found, err)
		}
	}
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
