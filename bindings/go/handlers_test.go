package clustergossip_test

import (
	"errors"
	"strings"
	"testing"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

func TestPanicOfHandlerFailsOnlyItsRequest(t *testing.T) {
	a, b := pair(t)
	ctx := patient(t)
	divide := func(request cg.Change) (cg.Value, error) { return 12 / request.Value.(cg.Int), nil }
	must(t, b.OnRequest(ctx, "t", divide))
	must(t, a.WaitSynced(ctx))
	until(t, "b listens", func() bool { return listens(a, b) })

	_, err := a.Request(ctx, cg.ToAny(), "t", cg.Int(0))
	if !errors.Is(err, cg.ErrRequestFailed) || !strings.Contains(err.Error(), "divide by zero") {
		t.Errorf("the panic is reported as %v", err)
	}
	reply, err := a.Request(ctx, cg.ToAny(), "t", cg.Int(4))
	if err != nil || reply.Value != cg.Int(3) {
		t.Errorf("the next reply is %v, %v", reply.Value, err)
	}
	fails(t, "a nil handler", b.OnRequest(ctx, "t", nil), cg.ErrInvalidArgument)
}

func TestHasValueIsFalseOnlyForEmptyReplies(t *testing.T) {
	node, _ := pair(t)
	ctx := patient(t)
	empty := []cg.Value{nil, cg.Bytes{}, cg.JSON("null"), cg.JSON(" null\n")}
	values := append(empty, cg.Int(0), cg.Bool(false), cg.Text(""), cg.Bytes{0}, cg.JSON(`"null"`))
	must(t, node.OnRequest(ctx, "t", func(request cg.Change) (cg.Value, error) {
		return values[request.Value.(cg.Int)], nil
	}))
	must(t, node.WaitListening(ctx))
	for i, value := range values {
		reply, err := node.Request(ctx, cg.ToAny(), "t", cg.Int(i))
		must(t, err)
		if want := i >= len(empty); cg.HasValue(value) != want || cg.HasValue(reply.Value) != want {
			t.Errorf("HasValue must be %v for %#v, received as %#v", want, value, reply.Value)
		}
	}
}
