package clustergossip_test

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"testing"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

// consensus watches for an agreement and ends it after the test.
func consensus(t testing.TB, node *cg.Node, on cg.Agreement) *cg.Consensus {
	t.Helper()
	watch, err := node.Consensus(on)
	must(t, err)
	t.Cleanup(func() { watch.Close() })
	return watch
}

func agreed(t testing.TB, watch *cg.Consensus) cg.Value {
	t.Helper()
	entry, _, err := watch.Entry()
	must(t, err)
	return entry.Value
}

// late returns a context that ends soon, for waits that must not succeed.
func late(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Millisecond)
	t.Cleanup(cancel)
	return ctx
}

func on(key string) cg.Agreement {
	return cg.Agreement{KeyPart: cg.KeyPart{Key: key}}
}

func TestConsensusIsReachedAndLost(t *testing.T) {
	writer, reader := pair(t)
	watch := consensus(t, writer, on("vote"))
	changes, err := watch.Subscribe()
	must(t, err)
	defer changes.Close()
	set(t, writer, "vote", cg.Int(1))
	_, err = watch.Wait(late(t))
	if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "reader") {
		t.Errorf("the error does not name who lacks the key: %v", err)
	}
	set(t, reader, "vote", cg.Int(1))
	entry, err := watch.Wait(patient(t))
	must(t, err)
	if entry.Value != cg.Int(1) || entry.Member != "writer" {
		t.Errorf("agreed on %v of %s", entry.Value, entry.Member)
	}
	if change := collect(t, changes, 1)[0]; change.Consensus() != cg.ConsensusReached {
		t.Errorf("the first change is %v", change.Consensus())
	}
	set(t, writer, "vote", cg.Int(2))
	if value := agreed(t, watch); value != nil {
		t.Errorf("after an own set the members agree on %v", value)
	}
	if change := collect(t, changes, 1)[0]; change.Consensus() != cg.ConsensusLost {
		t.Errorf("the second change is %v", change.Consensus())
	}
	set(t, reader, "vote", cg.Int(2))
	_, err = watch.WaitNext(patient(t))
	must(t, err)
}

func TestConsensusOnPartsOfValues(t *testing.T) {
	writer, reader := pair(t)
	for _, node := range []*cg.Node{writer, reader} {
		set(t, node, "ready", cg.Int(7))
		set(t, node, "wanted", cg.Int(7))
	}
	fields := consensus(t, writer, cg.Agreement{
		KeyPart: cg.KeyPart{Key: "ready", Field: "1"},
		Also:    []cg.KeyPart{{Key: "wanted", Field: "1"}},
	})
	_, err := fields.Wait(patient(t))
	must(t, err)
	set(t, writer, "version", cg.Text("2.1"))
	set(t, reader, "version", cg.Text("2.7"))
	major := on("version")
	major.Part = func(entry cg.Entry) []byte {
		version, _, _ := strings.Cut(string(entry.Value.(cg.Text)), ".")
		return []byte(version)
	}
	computed := consensus(t, writer, major)
	_, err = computed.Wait(patient(t))
	must(t, err)
	set(t, reader, "version", cg.Text("3.0"))
	until(t, "it is lost", func() bool { return agreed(t, computed) == nil })
	_, err = writer.Consensus(cg.Agreement{KeyPart: cg.KeyPart{Key: "k", Field: "name"}})
	fails(t, "a field by name", err, cg.ErrInvalidArgument)
	_, err = writer.Consensus(cg.Agreement{})
	fails(t, "no key", err, cg.ErrInvalidKey)
}

func TestClosedConsensusEndsItsChanges(t *testing.T) {
	watch := consensus(t, open(t, nil), on("vote"))
	changes, err := watch.Subscribe()
	must(t, err)
	must(t, watch.Close())
	if change := collect(t, changes, 1)[0]; change.Consensus() != cg.ConsensusLost {
		t.Errorf("the last change is %v", change.Consensus())
	}
	_, err = changes.Take(patient(t))
	fails(t, "after the end", err, cg.ErrClosed)
}

func TestCollectedConsensusEndsItsGoroutine(t *testing.T) {
	node := open(t, nil)
	computing := func() bool {
		stacks := make([]byte, 1<<20)
		return strings.Contains(string(stacks[:runtime.Stack(stacks, true)]), "go.compute(")
	}
	until(t, "earlier ones have ended", func() bool { runtime.GC(); return !computing() })
	parts := on("vote")
	parts.Part = func(cg.Entry) []byte { return nil }
	_, err := node.Consensus(parts)
	must(t, err)
	until(t, "the goroutine ends", func() bool { runtime.GC(); return !computing() })
}

func TestTopologyEndsItsContext(t *testing.T) {
	writer, reader := pair(t)
	topology, err := writer.Topology()
	must(t, err)
	if member, found := topology.Member("reader"); !found || member.IsSelf {
		t.Errorf("the topology has %v", topology.Members)
	}
	_, err = consensus(t, writer, cg.Agreement{Topology: true, MinMembers: 2}).Wait(patient(t))
	must(t, err)
	for _, on := range []cg.Agreement{{Topology: true, MinMembers: 3}, {Topology: true, Tag: "a=b"}} {
		if entry, agreed, err := consensus(t, writer, on).Entry(); agreed || err != nil {
			t.Errorf("too few members agree on %v, error %v", entry, err)
		}
	}
	_, err = writer.Consensus(cg.Agreement{Topology: true, KeyPart: cg.KeyPart{Key: "k"}})
	fails(t, "a key and the topology", err, cg.ErrInvalidArgument)
	ctx, cancel := writer.TopologyContext(patient(t), topology)
	defer cancel()
	if ctx.Err() != nil {
		t.Error("the context has ended before a change")
	}
	must(t, reader.Close())
	<-ctx.Done()
	after, err := writer.Topology()
	must(t, err)
	if after.Version <= topology.Version || len(after.Members) != 1 {
		t.Errorf("version %d after %d, members %v", after.Version, topology.Version, after.Members)
	}
	alone, err := writer.TopologyConsensus()
	must(t, err)
	defer alone.Close()
	_, err = alone.Wait(patient(t))
	must(t, err)
}

func TestDeletesAndAppendsAreProven(t *testing.T) {
	writer, reader := pair(t)
	prove := func(seq uint64, err error) {
		t.Helper()
		must(t, err)
		must(t, writer.WaitHeld(patient(t), seq, cg.HeldByAll()))
	}
	length := func() int {
		entries, err := reader.ReadJournal("writer", "log", 0, 9)
		must(t, err)
		return len(entries)
	}
	prove(writer.Set("key", cg.Bool(true)))
	prove(writer.DeleteSeq("key"))
	if _, found, err := reader.GetFrom("writer", "key"); err != nil || found {
		t.Errorf("the reader has the deleted key: %v", err)
	}
	prove(writer.Append("log", cg.Bool(true), 0))
	appended := length()
	prove(writer.DeleteJournalSeq("log"))
	if left := length(); appended != 1 || left != 0 {
		t.Errorf("the reader had %d entries, and then %d", appended, left)
	}
}

func TestDeliveryIsProven(t *testing.T) {
	writer, reader := pair(t)
	seq, err := writer.SetAndWait(patient(t), "key", cg.Bool(true), cg.HeldByAll())
	must(t, err)
	if entry, found, err := reader.GetFrom("writer", "key"); err != nil || !found ||
		entry.Seq != seq {
		t.Errorf("the reader has %v", entry)
	}
	must(t, writer.WaitHeld(patient(t), seq, cg.HeldByMajority()))
	must(t, writer.WaitHeld(patient(t), seq, cg.HeldByMembers("reader")))
	if err := writer.WaitHeld(late(t), seq, cg.HeldBy(3)); err == nil ||
		!strings.Contains(err.Error(), "2 of 3 members are present") {
		t.Errorf("a third member: %v", err)
	}
	fails(t, "an unknown member",
		writer.WaitHeld(patient(t), seq, cg.HeldByMembers("nobody")), cg.ErrNotFound)
	fails(t, "no member", writer.WaitHeld(patient(t), seq, cg.HeldBy(0)), cg.ErrInvalidArgument)
}
