package clustergossip_test

import (
	"context"
	"reflect"
	"slices"
	"strings"
	"testing"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

// appended takes changes until count entries of a journal have come.
func appended(t *testing.T, from *cg.Subscription, count int) []cg.Entry {
	t.Helper()
	var found []cg.Entry
	for len(found) < count {
		for _, change := range collect(t, from, 1) {
			if change.Kind == cg.KindAppended {
				found = append(found, change.Entry)
			}
		}
	}
	return found
}

func TestJournalIsFollowedAcrossNodes(t *testing.T) {
	writer, reader := pair(t)
	var positions []uint64
	for _, value := range []cg.Value{cg.Text("a"), cg.Int(2), cg.Bytes("c")} {
		position, err := writer.Append("log", value, 2)
		must(t, err)
		positions = append(positions, position)
	}
	entries, err := writer.ReadJournal("writer", "log", 0, 10)
	must(t, err)
	if len(entries) != 2 || !entries[0].Gap || entries[1].Gap || entries[1].Seq != positions[2] {
		t.Errorf("the newest two after a gap, not %+v", entries)
	}
	feed, err := reader.Follow("log", map[string]uint64{"writer": positions[1]})
	must(t, err)
	defer feed.Close()
	if got := appended(t, feed, 1)[0]; !cg.Equal(got.Value, cg.Bytes("c")) || got.Gap {
		t.Errorf("the entry behind the position, not %+v", got)
	}
	_, err = writer.Append("log", cg.Float(0.5), 0)
	must(t, err)
	if got := appended(t, feed, 1)[0]; !cg.Equal(got.Value, cg.Float(0.5)) {
		t.Errorf("the next entry, not %+v", got)
	}
	must(t, writer.DeleteJournal("log"))
	fails(t, "a second delete", writer.DeleteJournal("log"), cg.ErrNotFound)
	_, err = writer.Append("log", cg.Int(1), -1)
	fails(t, "a negative bound", err, cg.ErrInvalidArgument)
	_, err = writer.ReadJournal("writer", "log", 0, -1)
	fails(t, "a negative number of entries", err, cg.ErrInvalidArgument)
	_, err = writer.Append("log", nil, 1)
	fails(t, "no value", err, cg.ErrInvalidArgument)
}

func TestJSONReadsAsMap(t *testing.T) {
	node := open(t, nil)
	value := map[string]any{"a": []any{1.0, nil, "<é>"}}
	encoded, err := cg.JSONOf(value)
	must(t, err)
	set(t, node, "key", encoded)
	entry, _, err := node.GetOwn("key")
	must(t, err)
	var decoded map[string]any
	must(t, entry.Value.(cg.JSON).Into(&decoded))
	if !reflect.DeepEqual(decoded, value) || !cg.Equal(entry.Value, encoded) {
		t.Errorf("%v was read as %v", value, decoded)
	}
	_, err = node.Set("key", cg.JSON("{"))
	fails(t, "half an object", err, cg.ErrInvalidArgument)
}

func TestMergedValuesChangeWithMembers(t *testing.T) {
	writer, reader := pair(t)
	set(t, writer, "free", cg.Int(3))
	results, err := writer.MergedChanges("free", cg.MergeSum)
	must(t, err)
	defer results.Close()
	next := func() cg.Value {
		for {
			for _, change := range collect(t, results, 1) {
				if change.Kind == cg.KindMerged {
					return change.Value
				}
			}
		}
	}
	if got := next(); got != cg.Int(3) {
		t.Errorf("one value: %v", got)
	}
	set(t, reader, "free", cg.Int(4))
	if got := next(); got != cg.Int(7) {
		t.Errorf("two values: %v", got)
	}
	if got, err := writer.Merged("free", cg.MergeMax); err != nil || got != cg.Int(4) {
		t.Errorf("the highest: %v, %v", got, err)
	}
	must(t, reader.Close())
	if got := next(); got != cg.Int(3) {
		t.Errorf("without the member that has left: %v", got)
	}
	if got, err := writer.Merged("none", cg.MergeMax); err != nil || got != nil {
		t.Errorf("no value: %v, %v", got, err)
	}
	_, err = writer.Merged("free", 0)
	fails(t, "no way to merge", err, cg.ErrInvalidArgument)
	if strings.Contains(err.Error(), "member id") {
		t.Errorf("the error names an argument that there is not: %v", err)
	}
}

func TestFoldReportsEachNewResult(t *testing.T) {
	first, second := pair(t)
	set(t, first, "name", cg.Text("a"))
	count := func(entries map[string]cg.Entry) int { return len(entries) }
	var results []int
	for result, err := range cg.Fold(patient(t), first, "name", count) {
		switch results = append(results, result); len(results) {
		case 1:
			set(t, first, "name", cg.Text("b"))
			set(t, second, "name", cg.Text("c"))
		case 2:
			must(t, second.Close())
		case 3:
			must(t, first.Kill())
		default:
			fails(t, "the end", err, cg.ErrClosed)
		}
	}
	if !slices.Equal(results, []int{1, 2, 1, 0}) {
		t.Errorf("results: %v", results)
	}
}

func TestFoldWaitsUntilTheNodeIsSynced(t *testing.T) {
	old, stranger := open(t, nil), open(t, cg.Config{"cluster": "another"})
	name, err := old.Setting("cluster")
	must(t, err)
	late := open(t, cg.Config{"cluster": name, "seeds": stranger.Address()})
	set(t, old, "name", cg.Text("a"))
	set(t, late, "name", cg.Text("b"))
	count := func(entries map[string]cg.Entry) int { return len(entries) }
	over, cancel := context.WithCancel(patient(t))
	cancel()
	for result, err := range cg.Fold(over, late, "name", count) {
		if err == nil {
			t.Errorf("the result %d of a node that is not synced", result)
		}
	}
	must(t, late.Reconfigure(cg.Config{"seeds": old.Address()}))
	for result, err := range cg.Fold(patient(t), late, "name", count) {
		if result != 2 || err != nil {
			t.Errorf("the first result is %d, %v", result, err)
		}
		break
	}
}
