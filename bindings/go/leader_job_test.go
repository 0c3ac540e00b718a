package clustergossip_test

import (
	"context"
	"errors"
	"testing"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

var steadyJob = cg.JobOptions{Quorum: cg.QuorumNone, Lease: time.Minute}

func TestJobLeadsAloneWithTheAutomaticQuorum(t *testing.T) {
	ran, err := open(t, nil).RunIfElected(patient(t), "cron",
		cg.JobOptions{Lease: 500 * time.Millisecond},
		func(context.Context, *cg.Lead) error { return nil })
	if !ran || err != nil {
		t.Fatal(ran, err)
	}
}

func TestJobCampaignsAgainUntilItFailsAsTheLeader(t *testing.T) {
	node, failure, runs := open(t, nil), errors.New("broken"), 0
	err := node.RunAsLeader(patient(t), "cron", steadyJob, func(context.Context, *cg.Lead) error {
		if runs++; runs < 3 {
			return nil
		}
		return failure
	})
	if err != failure || runs != 3 {
		t.Fatal(runs, err)
	}
	untilLeader(t, node, "")
}

func TestRetriedJobSurvivesAPanic(t *testing.T) {
	ctx, cancel := context.WithCancel(patient(t))
	defer cancel()
	options := steadyJob
	options.Retry = true
	runs := 0
	err := open(t, nil).RunAsLeader(ctx, "cron", options, func(context.Context, *cg.Lead) error {
		if runs++; runs == 1 {
			panic("on purpose")
		}
		cancel()
		return nil
	})
	if !errors.Is(err, context.Canceled) || runs != 2 {
		t.Fatal(runs, err)
	}
}

func TestJobSurvivesItsWatchdogAndEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(patient(t))
	defer cancel()
	options, runs := steadyJob, 0
	options.Watchdog = 50 * time.Millisecond
	err := open(t, nil).RunAsLeader(ctx, "cron", options,
		func(ctx context.Context, lead *cg.Lead) error {
			lead.ReportProgress()
			<-ctx.Done()
			if runs++; runs == 1 {
				return errors.New("query aborted")
			}
			cancel()
			return ctx.Err()
		})
	if !errors.Is(err, context.Canceled) || runs != 2 {
		t.Fatal(runs, err)
	}
}

func TestJobIsAwaitedByClose(t *testing.T) {
	node := open(t, cg.Config{"leave_timeout": "30s"})
	must(t, node.RunAsLeader(patient(t), "cron", steadyJob,
		func(ctx context.Context, _ *cg.Lead) error {
			go node.Close()
			<-ctx.Done()
			time.Sleep(100 * time.Millisecond)
			must(t, node.Err())
			return ctx.Err()
		}))
}

func TestJobIsSkippedBesideALeader(t *testing.T) {
	nodes := synced(t, cg.Config{"id": "first"}, cg.Config{})
	leading(patient(t), t, nodes[0])
	untilLeader(t, nodes[1], "first")
	ran, err := nodes[1].RunIfElected(patient(t), "cron", steadyJob, noWork(t))
	if ran || err != nil {
		t.Fatal(ran, err)
	}
	err = nodes[1].RunAsLeader(patient(t), "cron", cg.JobOptions{Watchdog: -30}, noWork(t))
	failsWith(t, err, cg.ErrInvalidArgument, "-1 ms")
}

func TestLeadingLeaseRunsOutAtACloseDuringTheWork(t *testing.T) {
	type start struct {
		node      *cg.Node
		at, until time.Time
	}
	ctx, starts := patient(t), make(chan start, 3)
	for _, node := range synced(t, cg.Config{}, cg.Config{}, cg.Config{}) {
		go node.Leading(ctx, "cron", cg.LeaderOptions{Quorum: 2, Lease: time.Second},
			func(_ context.Context, lead *cg.Lead) error {
				now := time.Now()
				starts <- start{node, now, now.Add(lead.Left())}
				<-ctx.Done()
				return nil
			})
	}
	next := func() start {
		until(t, "a node leads", func() bool { return len(starts) > 0 })
		return <-starts
	}
	first := next()
	must(t, first.node.Close())
	if overlap := first.until.Sub(next().at); overlap > 0 {
		t.Fatalf("two leases overlap by %v", overlap)
	}
}
