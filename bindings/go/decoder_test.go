package clustergossip_test

import (
	"fmt"
	"strings"
	"testing"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

var integers = cg.Decoder[int]{
	Name:   "an integer",
	Decode: func(entry cg.Entry) (int, error) { return cg.As[int](entry.Value) },
}

func recordTyped(calls chan<- string) cg.TypedHandlers[int] {
	handler := func(step string) func(string, int) {
		return func(name string, value int) { calls <- fmt.Sprint(step, " ", name, " ", value) }
	}
	return cg.TypedHandlers[int]{
		Added: handler("added"), Changed: handler("changed"), Removed: handler("removed"),
	}
}

// openWithWarnings returns a synced node, and a function that checks its next warning.
func openWithWarnings(t *testing.T) (*cg.Node, func(part string)) {
	node := open(t, nil)
	must(t, node.WaitSynced(patient(t)))
	warnings, err := node.Changes(patient(t), cg.Filter{Kinds: cg.KindWarning})
	must(t, err)
	return node, func(part string) {
		t.Helper()
		if text := (<-warnings).Text; !strings.Contains(text, part) {
			t.Errorf("the warning is %q", text)
		}
	}
}

func expectCall(t *testing.T, calls <-chan string, expected string) {
	t.Helper()
	select {
	case call := <-calls:
		if call != expected {
			t.Errorf("got %q; expected %q", call, expected)
		}
	case <-patient(t).Done():
		t.Fatalf("no call; expected %q", expected)
	}
}

func TestZeroTurnsASwitchOffAndATypoKeepsItOff(t *testing.T) {
	node, expectWarning := openWithWarnings(t)
	for _, value := range []cg.Value{cg.Int(0), cg.Text("0"), cg.Text("flase")} {
		_, err := node.Share("switch", value)
		must(t, err)
		if on, err := cg.SharedValue(node, "switch", true); on || err != nil {
			t.Errorf("%v reads as %v, %v", value, on, err)
		}
	}
	expectWarning(`"switch" is ignored: it is a string`)
}

func TestMemberWithAnotherTypeIsOmittedAndRemoved(t *testing.T) {
	node, expectWarning := openWithWarnings(t)
	calls := make(chan string, 1)
	view, err := integers.OnState(node, "load", recordTyped(calls))
	must(t, err)
	defer view.Close()
	steps := []string{"added %s 1", "changed %s 2", "removed %s 2"}
	for i, value := range []cg.Value{cg.Int(1), cg.Int(2), cg.Text("high")} {
		_, err := node.Set("load", value)
		must(t, err)
		expectCall(t, calls, fmt.Sprintf(steps[i], node.ID()))
	}
	if values, err := integers.Get(node, "load"); len(values) != 0 || err != nil {
		t.Errorf("got %v, %v", values, err)
	}
	expectWarning("expects an integer")
}

func TestSharedHandlersKeepTheLastGoodValue(t *testing.T) {
	node, expectWarning := openWithWarnings(t)
	calls := make(chan string, 1)
	view, err := integers.OnShared(node, "", recordTyped(calls))
	must(t, err)
	defer view.Close()
	_, err = node.Share("load", cg.Int(1))
	must(t, err)
	expectCall(t, calls, "added load 1")
	_, err = node.Share("load", cg.Text("high"))
	must(t, err)
	expectWarning(`"load" is ignored`)
	_, err = node.Unshare("load")
	must(t, err)
	expectCall(t, calls, "removed load 1")
}
