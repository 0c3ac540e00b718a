package clustergossip_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

func listens(at, listener *cg.Node) bool {
	ids, _ := at.Listeners("t")
	return slices.Contains(ids, listener.ID())
}

// listen returns when the sender knows the listener.
func listen(t *testing.T, sender, node *cg.Node, options cg.ListenOptions) *cg.Subscription {
	t.Helper()
	messages, err := node.Listen("t", options)
	must(t, errors.Join(err, node.WaitListening(patient(t)), sender.WaitSynced(patient(t))))
	t.Cleanup(func() { messages.Close() })
	until(t, "the listener is known", func() bool { return listens(sender, node) })
	return messages
}

func sendTo(t *testing.T, node *cg.Node, to cg.To, value cg.Value, receivers int) {
	t.Helper()
	if count, err := node.Send(to, "t", value); err != nil || count != receivers {
		t.Fatalf("sent to %d instead of %d: %v", count, receivers, err)
	}
}

func TestMessagesReachTheSelectedListeners(t *testing.T) {
	a, b := pair(t)
	atB := listen(t, a, b, cg.ListenOptions{NoSelf: true})
	_, err := b.Send(cg.ToAll(), "t", cg.Text("own"))
	must(t, err)
	atA := listen(t, a, a, cg.ListenOptions{})
	values := []cg.Value{cg.Int(7), cg.Message{TypeURL: "x/T", Bytes: []byte{1}}, cg.Text("all")}
	sendTo(t, a, cg.ToMember("reader"), values[0], 1)
	sendTo(t, a, cg.ToAll().NoSelf(), values[1], 1)
	sendTo(t, a, cg.ToAll(), values[2], 2)
	for i, got := range append(collect(t, atB, 3), collect(t, atA, 1)...) {
		if !cg.Equal(got.Value, values[min(i, 2)]) || got.Member != "writer" || got.Gap {
			t.Errorf("message %d is %+v", i, got)
		}
	}
	sendTo(t, a, cg.ToAny(), values[0], 1)
	if _, err := a.Send(cg.ToMember(""), "t", values[0]); err == nil {
		t.Error("an empty member ID must not select all listeners")
	}
}

func TestDeliveredMessagePrecedesALaterOne(t *testing.T) {
	a, b := pair(t)
	messages := listen(t, a, b, cg.ListenOptions{})
	if ids, err := a.ListenersWithGrace("t"); err != nil || len(ids) != 1 {
		t.Errorf("the listeners are %v: %v", ids, err)
	}
	sendTo(t, a, cg.ToAll(), cg.Bytes{1}, 1)
	must(t, a.WaitDelivered(patient(t)))
	sendTo(t, b, cg.ToAll(), cg.Bytes{2}, 1)
	got, err := messages.Take(patient(t))
	if err != nil || got[0].Member != a.ID() {
		t.Errorf("the messages are %v: %v", got, err)
	}
}

func TestMessagesToASlowListenerLeaveAGap(t *testing.T) {
	a, b := pair(t)
	must(t, b.Reconfigure(cg.Config{"max_message_buffer": "8MiB"}))
	messages := listen(t, a, b, cg.ListenOptions{})
	must(t, a.WaitSendRoom(patient(t), 1<<20))
	for range 9 {
		sendTo(t, a, cg.ToAll(), make(cg.Bytes, 1<<20), 1)
	}
	must(t, a.WaitSent(patient(t)))
	got, err := messages.Take(patient(t))
	if err != nil || !got[0].Gap || got[0].Value != nil {
		t.Errorf("the first change is not a gap: %v", err)
	}
}

func TestRequestsReportRepliesAndFailures(t *testing.T) {
	a, b := pair(t)
	ctx, stop := context.WithCancel(patient(t))
	defer stop()
	must(t, a.OnRequest(ctx, "t", func(r cg.Change) (cg.Value, error) { return r.Value, nil }))
	must(t, b.OnRequest(ctx, "t", func(cg.Change) (cg.Value, error) { return nil, errors.New("no") }))
	until(t, "b listens", func() bool { return listens(a, b) })
	reply, err := a.Request(ctx, cg.ToMember("writer"), "t", cg.Bytes("x"))
	if err != nil || string(reply.Raw) != "x" {
		t.Errorf("got %+v, %v", reply, err)
	}
	_, err = a.Request(ctx, cg.ToAny().NoSelf(), "t", cg.Int(1))
	fails(t, "a failing handler", err, cg.ErrRequestFailed)
	_, err = a.Request(ctx, cg.ToAll(), "t", cg.Int(1))
	fails(t, "one reply from all", err, cg.ErrInvalidArgument)
	replies, err := a.RequestAll(ctx, cg.ToAll(), "t", cg.Int(1))
	if !slices.Equal(replies, []cg.Reply{
		{Member: "reader", Status: cg.ReplyFailed, Reason: "no"},
		{Member: "writer", Status: cg.ReplyOK, Value: cg.Int(1)},
	}) {
		t.Errorf("got %+v, %v", replies, err)
	}
	stop()
	until(t, "the handlers have ended", func() bool { return !listens(a, a) && !listens(a, b) })
	_, err = a.Request(patient(t), cg.ToAny(), "t", cg.Int(1))
	fails(t, "no listener", err, cg.ErrNotFound)
}

func TestRequestsEndWithTheirContext(t *testing.T) {
	a, b := pair(t)
	requests := listen(t, a, b, cg.ListenOptions{Replies: true})
	ctx, cancel := context.WithCancel(patient(t))
	go func() {
		defer cancel()
		_, _ = requests.Take(ctx)
	}()
	if _, err := a.Request(ctx, cg.ToAny(), "t", cg.Int(1)); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
	brief := func() context.Context {
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
		t.Cleanup(cancel)
		return ctx
	}
	// On a busy machine, the context can expire before the call.
	until(t, "the deadline ends both calls", func() bool {
		_, err := a.Request(brief(), cg.ToAny(), "t", cg.Int(1))
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("got %v", err)
		}
		replies, _ := a.RequestAll(brief(), cg.ToAll(), "t", cg.Int(1))
		return errors.Is(err, cg.ErrTimeout) && len(replies) == 1 && replies[0].Status == cg.ReplySilent
	})
}

func TestMessagesAndRequestsByKeyReachTheOwner(t *testing.T) {
	a, b := pair(t)
	for _, node := range []*cg.Node{a, b} {
		echo := func(r cg.Change) (cg.Value, error) { return r.Value, nil }
		must(t, errors.Join(node.OnRequest(patient(t), "t", echo), node.WaitSynced(patient(t))))
	}
	until(t, "the other member owns keys", func() bool {
		count, _ := a.Send(cg.ToKey("").NoSelf(), "t", cg.Int(0))
		return count == 1
	})
	for _, key := range []string{"", "a", "a", "b", "c", "d", "e", "\xff\x00"} {
		owners, err := a.Owners(key)
		must(t, err)
		reply, err := a.Request(patient(t), cg.ToKey(key), "t", cg.Int(1))
		if err != nil || reply.Member != owners[0].ID {
			t.Errorf("key %q reached %q: %v", key, reply.Member, err)
		}
	}
}
