//go:build cgo

package clustergossip

import (
	"cmp"
	"context"
	"errors"
	"runtime"
	"time"
)

// JobOptions are the options of [Node.RunAsLeader] and [Node.RunIfElected]. The zero value suits
// any number of replicas.
type JobOptions struct {
	// Quorum is [QuorumAuto] if it is 0. Otherwise it is a fixed quorum, or [QuorumNone].
	Quorum int
	// Lease is 500 ms to a minute, rounded up to milliseconds; 0 for 3 s.
	Lease time.Duration
	// Watchdog ends the term if [Lead.ReportProgress] is not called for this long; 0 for none.
	Watchdog time.Duration
	// Timeout limits each wait for an election, but not the work; 0 for no limit.
	Timeout time.Duration
	// NoRetry lets an error of the work end [Node.RunAsLeader], and a panic end the process. By
	// default the node logs the failure, releases the lease, and campaigns again after a backoff of
	// 1 s that doubles up to 30 s. [Node.RunIfElected] never retries.
	NoRetry bool
	// Retry states the default, and takes precedence over NoRetry.
	Retry bool
}

func (o JobOptions) retries() bool {
	return o.Retry || !o.NoRetry
}

// stopSliceMS is the time between checks whether only blocked work remains, in milliseconds. It
// bounds the delay of a Close that a job calls.
const stopSliceMS = 20

// leaderJob is a campaign, and the work that it runs in each term.
type leaderJob struct {
	id   watchID
	work func(context.Context, *Lead) error
	// Limits each wait for a term; 0 for no limit.
	timeout time.Duration
	// Only the library ends a scheduled run, because a canceled run would have to be repeated.
	isScheduled bool
}

// RunAsLeader calls work whenever this node leads the named election. For periodic work, prefer
// [Node.Schedule].
//
// The context of work is done when the term ends, when ctx is done, and before the node leaves.
// Once work has returned, the node releases the lease and campaigns again, also after a ban is
// lifted.
//
// RunAsLeader returns nil when the node leaves or is closed, and an error that wraps that of ctx
// when ctx is done. An error of work is logged, and the job is retried; see [JobOptions]. The other
// errors are those of [Node.Leading].
func (n *Node) RunAsLeader(ctx context.Context, name string, options JobOptions,
	work func(ctx context.Context, lead *Lead) error) error {
	defer runtime.KeepAlive(n)
	id, err := n.watchJob(ctx, name, options, 0, work)
	if err != nil {
		return err
	}
	defer id.free()
	if options.retries() {
		work = recovering(work)
	}
	return n.runJob(ctx, leaderJob{id: id, work: work, timeout: options.Timeout})
}

// runJob runs the work in each term, until the job is over or a failure ends it.
func (n *Node) runJob(ctx context.Context, job leaderJob) error {
	for {
		term, canceled, err := n.runNextTerm(ctx, job)
		if term == 0 {
			return err
		}
		// A scheduled run counts as a success unless its failure is reported.
		if err != nil && (job.isScheduled || !canceled) {
			goesOn, _ := gossip_term_failed(job.id, term, []byte(failureText(err)))
			if goesOn == 0 && !job.isScheduled {
				return err
			}
		}
		if err := contextError(ctx); err != nil {
			return err
		}
	}
}

// RunIfElected is a try-acquire. If this node wins the election, it calls work once like
// [Node.Leading], and returns true with the error of work. It returns false as soon as another
// member leads.
func (n *Node) RunIfElected(ctx context.Context, name string, options JobOptions,
	work func(ctx context.Context, lead *Lead) error) (bool, error) {
	defer runtime.KeepAlive(n)
	id, err := n.watchJob(ctx, name, options, jobOnce, work)
	if err != nil {
		return false, err
	}
	defer id.free()
	job := leaderJob{id: id, work: work, timeout: options.Timeout}
	term, canceled, err := n.runNextTerm(ctx, job)
	if term == 0 {
		return false, err
	}
	if err != nil && !canceled {
		_, _ = gossip_term_failed(id, term, []byte(err.Error()))
	}
	return true, err
}

// recovering turns a panic of work into an error. Otherwise each replica would crash in turn.
func recovering(work func(context.Context, *Lead) error) func(context.Context, *Lead) error {
	return func(ctx context.Context, lead *Lead) (err error) {
		defer recoverAsError("a leader job", &err)
		return work(ctx, lead)
	}
}

// ReportProgress restarts the Watchdog of [JobOptions]. It does nothing after the term.
func (l *Lead) ReportProgress() {
	_ = gossip_term_progress(l.id, l.term)
}

func (n *Node) watchJob(ctx context.Context, name string, options JobOptions, flags uint32,
	work func(context.Context, *Lead) error) (watchID, error) {
	if work == nil {
		return 0, nilArgument("work")
	}
	election := LeaderOptions{options.Quorum, options.Lease, options.Timeout}
	if err := cmp.Or(election.check(), contextError(ctx)); err != nil {
		return 0, err
	}
	if !options.retries() {
		flags |= jobNoRetry
	}
	id, err := gossip_watch_job(n.id, name, election.nativeQuorum(),
		options.Lease, options.Watchdog, flags)
	return id, n.withReason(err)
}

// stopWork withdraws the node's endpoints and stops its jobs. It waits for clients and for the work
// of the jobs, within the library's limits and ctx.
func (n *Node) stopWork(ctx context.Context) {
	_ = gossip_stop_jobs(n.id, 0)
	if contextError(ctx) != nil {
		n.endServices()
		return
	}
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		n.withdraw()
		for ctx.Err() == nil && !n.terms.isAllBlocked() {
			if !errors.Is(gossip_stop_jobs(n.id, stopSliceMS), ErrTimeout) {
				return
			}
		}
	}()
	select {
	case <-stopped:
	case <-ctx.Done():
	}
}
