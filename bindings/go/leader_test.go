package clustergossip_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

// steady has no vote and the longest lease, so that a busy machine ends no term.
var steady = cg.LeaderOptions{Quorum: cg.QuorumNone, Lease: time.Minute}

// term is what the work of a leader has got.
type term struct {
	ctx  context.Context
	lead *cg.Lead
}

// stand calls Leading with work that runs until its context ends.
func stand(ctx context.Context, node *cg.Node, options cg.LeaderOptions) (
	begun chan term, ended chan error) {
	begun, ended = make(chan term, 1), make(chan error, 1)
	go func() {
		defer close(begun)
		ended <- node.Leading(ctx, "cron", options, func(ctx context.Context, l *cg.Lead) error {
			begun <- term{ctx, l}
			<-ctx.Done()
			return ctx.Err()
		})
	}()
	return begun, ended
}

// leading is stand that waits for the begin of the work.
func leading(ctx context.Context, t *testing.T, node *cg.Node) (term, chan error) {
	t.Helper()
	begun, ended := stand(ctx, node, steady)
	first, leads := <-begun
	if !leads {
		t.Fatal(<-ended)
	}
	return first, ended
}

func untilLeader(t *testing.T, node *cg.Node, id string) {
	t.Helper()
	until(t, "the leader is "+id, func() bool {
		leader, found, err := node.Leader("cron")
		must(t, err)
		return leader.ID == id && found == (id != "")
	})
}

func noWork(t *testing.T) func(context.Context, *cg.Lead) error {
	return func(context.Context, *cg.Lead) error {
		t.Error("the work was called")
		return nil
	}
}

func TestLeadingHandsOverWithHigherTerm(t *testing.T) {
	nodes := synced(t, cg.Config{"id": "first"}, cg.Config{"id": "second"})
	untilLeader(t, nodes[1], "")
	ctx, cancel := context.WithCancel(patient(t))
	defer cancel()
	first, ended := leading(ctx, t, nodes[0])
	untilLeader(t, nodes[1], "first")
	if first.lead.Left() <= 0 || first.ctx.Err() != nil {
		t.Errorf("the term has %v left: %v", first.lead.Left(), first.ctx.Err())
	}
	failsWith(t, nodes[0].Leading(ctx, "cron", steady, noWork(t)), cg.ErrInvalidArgument, "cron")
	fails(t, "another quorum",
		nodes[1].Leading(ctx, "cron", cg.LeaderOptions{Quorum: 2}, noWork(t)), cg.ErrBadSetting)
	brief := steady
	brief.Timeout = 20 * time.Millisecond
	err := nodes[1].Leading(ctx, "cron", brief, noWork(t))
	if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "first") {
		t.Errorf("the timeout does not name the leader: %v", err)
	}
	begun, failed := stand(patient(t), nodes[1], steady)
	cancel()
	if err := <-ended; err != context.Canceled || first.lead.Left() != 0 {
		t.Errorf("%v is left after %v", first.lead.Left(), err)
	}
	if second, leads := <-begun; !leads {
		t.Fatal(<-failed)
	} else if second.lead.Term() <= first.lead.Term() {
		t.Errorf("term %d follows %d", second.lead.Term(), first.lead.Term())
	}
	untilLeader(t, nodes[0], "second")
}

func TestLeadingResignsAfterErrorAndPanic(t *testing.T) {
	node := open(t, nil)
	failure := errors.New("the work has failed")
	var last term
	lead := func(end func() error) error {
		return node.Leading(patient(t), "cron", steady, func(ctx context.Context, l *cg.Lead) error {
			last = term{ctx, l}
			return end()
		})
	}
	func() {
		defer func() { _ = recover() }()
		t.Error(lead(func() error { panic(failure) }))
	}()
	if err := lead(func() error { return failure }); err != failure {
		t.Fatalf("the result is %v", err)
	}
	if last.ctx.Err() == nil || last.lead.Left() != 0 {
		t.Errorf("%v is left, and the context has %v", last.lead.Left(), last.ctx.Err())
	}
	untilLeader(t, node, "")
}

func TestLeadingTimeoutDoesNotLimitTheWork(t *testing.T) {
	options := cg.LeaderOptions{Timeout: patience}
	must(t, open(t, nil).Leading(context.Background(), "cron", options,
		func(ctx context.Context, _ *cg.Lead) error {
			if deadline, limited := ctx.Deadline(); limited {
				t.Errorf("the work must end at %v", deadline)
			}
			return nil
		}))
}

func TestLostQuorumEndsTheContext(t *testing.T) {
	nodes := synced(t, cg.Config{}, cg.Config{})
	options := cg.LeaderOptions{Quorum: 2, Lease: 500 * time.Millisecond}
	firstBegun, firstEnded := stand(patient(t), nodes[0], options)
	secondBegun, secondEnded := stand(patient(t), nodes[1], options)
	var led term
	ended, other := firstEnded, nodes[1]
	select {
	case led = <-firstBegun:
	case led = <-secondBegun:
		ended, other = secondEnded, nodes[0]
	}
	must(t, other.Kill())
	if err := <-ended; !errors.Is(err, cg.ErrTermEnded) || !errors.Is(err, context.Canceled) {
		t.Fatalf("the result is %v", err)
	}
	if cause := context.Cause(led.ctx); cause != cg.ErrTermEnded || led.lead.Left() != 0 {
		t.Errorf("%v is left after %v", led.lead.Left(), cause)
	}
}

func TestEndOfNodeStopsTheWorkFirst(t *testing.T) {
	done, cancel := context.WithCancel(context.Background())
	cancel()
	for _, each := range []struct {
		end   func(*cg.Node) error
		cause cg.Status
	}{
		// It returns without waiting, so an event of the library would come too late.
		{func(node *cg.Node) error { return node.Leave(done) }, cg.ErrLeft},
		{(*cg.Node).Close, cg.ErrClosed},
		{(*cg.Node).Kill, cg.ErrClosed},
	} {
		node := open(t, nil)
		led, ended := leading(patient(t), t, node)
		bystander, _ := leading(patient(t), t, open(t, nil))
		_ = each.end(node)
		fails(t, "the cause", context.Cause(led.ctx), each.cause)
		fails(t, "the result", <-ended, each.cause)
		fails(t, "again", node.Leading(patient(t), "cron", steady, noWork(t)), each.cause)
		must(t, bystander.ctx.Err())
	}
}

func TestLeaderErrorsNameTheProblem(t *testing.T) {
	node := open(t, nil)
	for text, options := range map[string]cg.LeaderOptions{
		"-1":         {Quorum: -1},
		"499":        {Lease: 499 * time.Millisecond},
		"-1000":      {Lease: -time.Second},
		"1ms":        {Lease: 3},
		"4294968296": {Lease: (1<<32 + 1000) * time.Millisecond},
		"-2s":        {Timeout: -2 * time.Second},
	} {
		err := node.Leading(patient(t), "cron", options, noWork(t))
		failsWith(t, err, cg.ErrInvalidArgument, text)
	}
	failsWith(t, node.Leading(patient(t), "cron", steady, nil), cg.ErrInvalidArgument, "work")
	failsWith(t, node.Leading(patient(t), "", steady, noWork(t)), cg.ErrInvalidArgument, "name")
	_, _, err := node.Leader("")
	failsWith(t, err, cg.ErrInvalidArgument, "242")
	_, _, err = unsynced(t).Leader("cron")
	fails(t, "not synced", err, cg.ErrNotReady)
}
