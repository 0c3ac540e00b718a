//go:build cgo

package clustergossip

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"time"
)

// ScheduleOption is an option of [Node.Schedule]: [Timezone], [Timeout] or [Deadline].
type ScheduleOption struct {
	timezone          string
	timeout, deadline time.Duration
}

// Timezone sets the time zone of a cron expression by its IANA name, such as "Europe/Berlin". The
// default is UTC.
func Timezone(name string) ScheduleOption {
	return ScheduleOption{timezone: name}
}

// Timeout limits each scheduled run. A longer run is canceled and fails, and its node loses the
// lease. By default there is no limit.
func Timeout(limit time.Duration) ScheduleOption {
	return ScheduleOption{timeout: limit}
}

// Deadline skips a slot if no attempt can start within this time of it. By default, a missed slot
// runs however late it is.
func Deadline(limit time.Duration) ScheduleOption {
	return ScheduleOption{deadline: limit}
}

// Run is one run of a scheduled job.
type Run struct {
	// Slot is the time for which the run was scheduled, in UTC. A repeated run has the same slot,
	// so use it as an idempotency key.
	Slot time.Time
	// Since is the last successful slot. Missed slots become one run, so cover the time from here
	// to Slot.
	Since time.Time
	// Term is a fencing token, like [Lead.Term]. Consecutive runs on one node can have the same
	// term.
	Term uint64

	lead *Lead
}

// Left returns the guaranteed remaining time of the lease, like [Lead.Left].
func (r Run) Left() time.Duration {
	if r.lead == nil {
		return 0
	}
	return r.lead.Left()
}

// ScheduledJob is a schedule that this node takes part in. It lasts until [ScheduledJob.Stop] or
// the node's shutdown, even if you keep no reference to it.
type ScheduledJob struct {
	id   watchID
	done chan struct{}
}

// Schedule runs work on one node of the cluster at set times. It returns immediately. when is a
// time.Duration, or a string with an interval such as "30s" or a cron expression such as
// "0 3 * * *".
//
// A run that returns an error or panics is logged and retried. Missed slots become one run, which
// must cover the time from [Run.Since] to [Run.Slot]. The context of work is done if the node loses
// its lease or the [Timeout] passes. A shutdown does not cancel it: [Node.Close] waits for the run,
// for up to 25 s, or for leave_timeout if that is set.
//
// It fails with ErrInvalidArgument, which names the wrong field of the expression or the time zone,
// and like [Node.RunAsLeader] for the election of the same name.
func (n *Node) Schedule(name string, when any, work func(ctx context.Context, run Run) error,
	options ...ScheduleOption) (*ScheduledJob, error) {
	if work == nil {
		return nil, nilArgument("work")
	}
	expression, err := scheduleExpression(when)
	if err != nil {
		return nil, err
	}
	var all ScheduleOption
	for _, option := range options {
		all = ScheduleOption{cmp.Or(option.timezone, all.timezone),
			cmp.Or(option.timeout, all.timeout), cmp.Or(option.deadline, all.deadline)}
	}
	id, err := gossip_watch_schedule(n.id, name, expression, all.timezone,
		all.timeout, all.deadline)
	if err != nil {
		return nil, n.withReason(err)
	}
	runSlot := recovering(func(ctx context.Context, lead *Lead) error {
		slot, err := gossip_term_slot(id)
		if err != nil {
			return err
		}
		since, err := gossip_term_since(id)
		if err != nil {
			return err
		}
		return work(ctx, Run{Slot: time.UnixMilli(slot).UTC(), Since: time.UnixMilli(since).UTC(),
			Term: lead.term, lead: lead})
	})
	job := &ScheduledJob{id: id, done: make(chan struct{})}
	go func() {
		defer close(job.done)
		defer id.free()
		err := n.runJob(context.Background(), leaderJob{id: id, isScheduled: true, work: runSlot})
		// No caller is left to return this to, such as a conflict with another candidate's quorum.
		if err != nil && n.Err() == nil {
			slog.Error("the schedule has ended", "node", n.ID(), "schedule", name, "error", err)
		}
	}()
	return job, nil
}

func scheduleExpression(when any) (string, error) {
	switch when := when.(type) {
	case string:
		return when, nil
	case time.Duration:
		return fmt.Sprintf("%dms", wholeMilliseconds(when)), nil
	}
	return "", newError(ErrInvalidArgument,
		fmt.Sprintf("the schedule must be a string or a time.Duration, got %v (%T)", when, when))
}

// RunNow requests one extra run on the schedule's leader, even during a pause, and returns its
// slot. It does not wait for the run, which is not retried and does not advance the schedule.
//
// It fails with ErrClosed after [ScheduledJob.Stop], and with ErrLimit if 16 requested runs have
// not finished.
func (j *ScheduledJob) RunNow() (time.Time, error) {
	slot, err := gossip_schedule_run_now(j.id)
	if err != nil {
		return time.Time{}, err
	}
	return time.UnixMilli(slot).UTC(), nil
}

// Stop ends this node's part in the schedule. A running slot continues. Stop does not wait for it,
// so the work may call Stop; [ScheduledJob.Done] waits.
func (j *ScheduledJob) Stop() {
	// This fails only if the job has already ended.
	_ = gossip_job_stop(j.id)
}

// Done returns a channel that is closed when no run is in progress or will start: after
// [ScheduledJob.Stop], or at the node's shutdown.
func (j *ScheduledJob) Done() <-chan struct{} {
	return j.done
}
