package clustergossip_test

import (
	"context"
	"reflect"
	"slices"
	"strings"
	"testing"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

func TestJournalPositionsAndErrors(t *testing.T) {
	writer := open(t, cg.Config{"id": "writer"})
	first, err := writer.Append("log", cg.Text("a"), 0)
	must(t, err)
	second, err := writer.Append("log", cg.Text("b"), 0)
	must(t, err)
	entries, err := writer.ReadJournal("writer", "log", first, 10)
	if err != nil || len(entries) != 1 || entries[0].Seq != second {
		t.Errorf("the entries after the first are %+v: %v", entries, err)
	}
	feed, err := writer.Follow("log", map[string]uint64{"writer": first})
	must(t, err)
	defer feed.Close()
	if change := collect(t, feed, 1)[0]; change.Seq != second {
		t.Errorf("the follower starts with %+v", change)
	}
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

func TestMergedRejectsAnUnknownMerge(t *testing.T) {
	_, err := open(t, nil).Merged("free", 0)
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
