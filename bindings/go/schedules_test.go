package clustergossip_test

import (
	"context"
	"errors"
	"runtime"
	"testing"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

func TestScheduleRefusesBadArgumentsAtTheCall(t *testing.T) {
	node := join(patient(t), t)
	refuses := func(text string, when any, options ...cg.ScheduleOption) {
		t.Helper()
		work := func(context.Context, cg.Run) error { return nil }
		_, err := node.Schedule("job", when, work, options...)
		failsWith(t, err, cg.ErrInvalidArgument, text)
	}
	refuses("hour", "0 25 * * *")
	refuses("time.Duration", 30)
	refuses("0ms", time.Duration(0))
	refuses("Mars/Olympus", "0 3 * * *", cg.Timezone("Mars/Olympus"), cg.Timeout(time.Second))
	refuses("timeout", "1s", cg.Timeout(-time.Second), cg.Deadline(time.Second))
	refuses("deadline", "1s", cg.Deadline(-time.Second))
	_, err := node.Schedule("job", "1s", nil)
	failsWith(t, err, cg.ErrInvalidArgument, "work is nil")
}

func TestScheduleSurvivesFailuresUntilItsWorkStopsIt(t *testing.T) {
	t.Parallel()
	node, jobs := join(patient(t), t), make(chan *cg.ScheduledJob, 1)
	var runs []cg.Run
	job, err := node.Schedule("job", time.Second, func(_ context.Context, run cg.Run) error {
		if runs = append(runs, run); len(runs) == 1 {
			panic("on purpose")
		}
		(<-jobs).Stop()
		if run.Left() == 0 {
			t.Error("Stop has ended the lease of the run")
		}
		return nil
	})
	must(t, err)
	jobs <- job
	runtime.GC()
	next(t, "the end of the job", job.Done())
	job.Stop()
	if len(runs) != 2 || runs[0].Term == 0 || runs[0].Slot.Nanosecond() != 0 ||
		time.Since(runs[0].Slot).Abs() > patience {
		t.Fatal(runs)
	}
}

func TestScheduleReplacesAStoppedScheduleAndRunsOnRequest(t *testing.T) {
	t.Parallel()
	node, runs := join(patient(t), t), make(chan cg.Run, 1)
	work := func(_ context.Context, run cg.Run) error {
		runs <- run
		return nil
	}
	stopped, err := node.Schedule("job", "@yearly", work)
	must(t, err)
	stopped.Stop()
	job, err := node.Schedule("job", "@yearly", work)
	must(t, err)
	slot, err := job.RunNow()
	must(t, err)
	newYear := time.Date(slot.Year(), 1, 1, 0, 0, 0, 0, time.UTC)
	if run := next(t, "the run", runs); !run.Slot.Equal(slot) || !run.Since.Equal(newYear) {
		t.Fatal(run, slot)
	}
}

func TestScheduledRunOutlastsTheSignalAndIsAwaitedByClose(t *testing.T) {
	t.Parallel()
	signal, cancel := context.WithCancel(patient(t))
	defer cancel()
	node, runs, release := join(signal, t), make(chan context.Context, 9), make(chan struct{})
	job, err := node.Schedule("job", "1s", func(ctx context.Context, _ cg.Run) error {
		runs <- ctx
		<-release
		return nil
	})
	must(t, err)
	run, closed := next(t, "a run", runs), make(chan error, 1)
	cancel()
	go func() { closed <- node.Close() }()
	select {
	case <-run.Done():
		t.Error("the run is canceled:", context.Cause(run))
	case <-closed:
		t.Fatal("Close has not waited")
	case <-time.After(1500 * time.Millisecond): // More than the default leave_timeout.
	}
	close(release)
	must(t, next(t, "Close", closed))
	next(t, "the end of the job", job.Done())
	if len(runs) > 0 {
		t.Error("a run has started during the shutdown")
	}
}

func TestScheduledRunIsCanceledByItsTimeoutAndByKill(t *testing.T) {
	t.Parallel()
	node, causes := join(patient(t), t), make(chan error, 9)
	_, err := node.Schedule("limited", "1s", func(ctx context.Context, _ cg.Run) error {
		<-ctx.Done()
		causes <- context.Cause(ctx)
		return ctx.Err()
	}, cg.Timeout(100*time.Millisecond))
	must(t, err)
	started := make(chan struct{}, 9)
	unlimited, err := node.Schedule("unlimited", "1s", func(ctx context.Context, _ cg.Run) error {
		started <- struct{}{}
		<-ctx.Done()
		return ctx.Err()
	})
	must(t, err)
	if cause := next(t, "the timeout", causes); !errors.Is(cause, cg.ErrTermEnded) {
		t.Error(cause)
	}
	next(t, "a run", started)
	must(t, node.Kill())
	next(t, "the end of the job", unlimited.Done())
}
