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
	options := steadyJob
	options.NoRetry = true
	err := node.RunAsLeader(patient(t), "cron", options, func(context.Context, *cg.Lead) error {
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
	options.Retry, options.NoRetry = true, true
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

type work = func(context.Context, *cg.Lead) error

// eachShutdown runs a test for each way to lead for one term, and each way to leave.
func eachShutdown(t *testing.T,
	test func(t *testing.T, lead func(*cg.Node, work) error, end func(*cg.Node) error)) {
	ctx := patient(t)
	leads := map[string]func(*cg.Node, work) error{
		"Leading": func(node *cg.Node, w work) error { return node.Leading(ctx, "cron", steady, w) },
		"RunIfElected": func(node *cg.Node, w work) error {
			_, err := node.RunIfElected(ctx, "cron", steadyJob, w)
			return err
		},
	}
	ends := map[string]func(*cg.Node) error{
		"Leave": func(node *cg.Node) error { return node.Leave(ctx) },
		"Close": (*cg.Node).Close,
	}
	for leadName, lead := range leads {
		for endName, end := range ends {
			t.Run(leadName+"/"+endName, func(t *testing.T) { test(t, lead, end) })
		}
	}
}

// A shutdown that waits for work in vain takes 25 s.
const prompt = 15 * time.Second

func TestShutdownOnAnotherGoroutineWaitsForTheWork(t *testing.T) {
	eachShutdown(t, func(t *testing.T, lead func(*cg.Node, work) error, end func(*cg.Node) error) {
		nodes := synced(t, cg.Config{"id": "first"}, cg.Config{})
		var successor chan term
		ended := make(chan error, 1)
		must(t, lead(nodes[0], func(ctx context.Context, _ *cg.Lead) error {
			untilLeader(t, nodes[1], "first")
			successor, _ = stand(patient(t), nodes[1], steady)
			go func() { ended <- end(nodes[0]) }()
			<-ctx.Done()
			time.Sleep(300 * time.Millisecond)
			if len(successor) > 0 || len(ended) > 0 {
				t.Error("the node has left while the work was running")
			}
			return nil
		}))
		must(t, next(t, "the shutdown", ended))
		next(t, "the successor", successor)
	})
}

func TestShutdownInsideTheWorkWaitsOnlyForOtherWork(t *testing.T) {
	eachShutdown(t, func(t *testing.T, lead func(*cg.Node, work) error, end func(*cg.Node) error) {
		node, started, stopped := open(t, nil), make(chan struct{}), make(chan error, 1)
		go node.RunAsLeader(patient(t), "other", steadyJob,
			func(ctx context.Context, _ *cg.Lead) error {
				close(started)
				<-ctx.Done()
				time.Sleep(300 * time.Millisecond)
				stopped <- node.Err()
				return nil
			})
		<-started
		start := time.Now()
		must(t, lead(node, func(context.Context, *cg.Lead) error { return end(node) }))
		if took := time.Since(start); took > prompt || len(stopped) == 0 {
			t.Fatalf("the shutdown took %v, and %d other jobs have stopped", took, len(stopped))
		}
		must(t, <-stopped)
	})
}

func TestLeadingLeaseRunsOutIfTheWorkOutlastsAClose(t *testing.T) {
	type start struct {
		node      *cg.Node
		at, until time.Time
	}
	ctx, starts := patient(t), make(chan start, 3)
	impatient := func() cg.Config { return cg.Config{"leave_timeout": "200ms"} }
	for _, node := range synced(t, impatient(), impatient(), impatient()) {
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
