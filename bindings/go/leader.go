//go:build cgo

package clustergossip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"runtime"
	"time"
)

// ErrTermEnded is the cause of the context of [Node.Leading] if the node has lost its lease.
var ErrTermEnded = errors.New("this node is no longer the leader")

// Special values of the Quorum in [JobOptions] and [LeaderOptions].
const (
	// QuorumAuto requires a majority of a voter set that follows the candidates as they come and
	// go. Candidates may then use different leases.
	QuorumAuto = math.MaxInt
	// QuorumNone elects without a vote, so each side of a network partition has a leader.
	QuorumNone = math.MinInt
)

// LeaderOptions are the options of [Node.Leading]. All candidates under a name need the same Quorum
// and Lease.
type LeaderOptions struct {
	// Quorum is [QuorumAuto] if it is 0, or [QuorumNone], or the number of candidates that must grant
	// a lease, this one included. There are never two leaders while fewer than twice as many run.
	Quorum int
	// Lease is 500 ms to a minute, rounded up to milliseconds; 0 for 3 s. With a Quorum, a new
	// candidate waits that long.
	Lease time.Duration
	// Timeout limits the wait for the lead, but not the work; 0 for no limit.
	Timeout time.Duration
}

// Lead is one term in which a node leads. [Node.Leading] passes it to the work.
type Lead struct {
	node *Node
	id   watchID
	term uint64
}

// Term grows from one leader to the next. Give it to your database, so that it can refuse the
// writes of a former leader.
func (l *Lead) Term() uint64 {
	return l.term
}

// Left returns the time for which the node surely leads; 0 if the term has ended. It reads the
// clock, so it is right at once after a pause of the process, which the context is not.
func (l *Lead) Left() time.Duration {
	if term, left, err := gossip_leads(l.id); err == nil && term == l.term {
		return milliseconds(left)
	}
	return 0
}

// Leading stands as a candidate under a name, waits until this node leads, and calls work. It
// resigns when work has returned, and returns its error. To lead again and again, use
// [Node.RunAsLeader].
//
// The context of work is done when the term ends, when ctx is done, and before the node leaves or
// is closed. context.Cause says why, for example [ErrTermEnded]. If work returns the error of its
// context, the result wraps that cause too. As for a leader job, [Node.Leave] waits for work, and
// never releases the lease while work runs.
//
// The wait fails like [Node.WaitForMembers], and with ErrBadSetting if another candidate has other
// options. ErrInvalidArgument stands for a wrong name or option, or a name under which this node
// stands already; ErrLimit for more than 64 names.
func (n *Node) Leading(ctx context.Context, name string, options LeaderOptions,
	work func(ctx context.Context, lead *Lead) error) error {
	defer runtime.KeepAlive(n)
	if work == nil {
		return nilArgument("work")
	}
	if err := cmp.Or(options.check(), contextError(ctx)); err != nil {
		return err
	}
	id, err := gossip_watch_leader(n.id, name, options.nativeQuorum(), options.Lease)
	if err != nil {
		return n.withReason(err)
	}
	defer id.free()
	_, _, err = n.runNextTerm(ctx, leaderJob{id: id, work: work, timeout: options.Timeout})
	return err
}

// runNextTerm waits for a term, and calls the work with a context that ends with the term. It
// returns the term, which is 0 if the wait has failed or the job is over, and whether the error
// only reports the cancellation of the work.
func (n *Node) runNextTerm(ctx context.Context, job leaderJob) (
	term uint64, canceled bool, err error) {
	if term, err = n.awaitTerm(ctx, job.id, job.timeout); term == 0 || err != nil {
		return 0, false, err
	}
	ctx, stop := context.WithCancelCause(ctx)
	// Runs before id.free, so that goroutines of the work are stopped before the node resigns.
	defer stop(nil)
	stopAtShutdown := stop
	if job.isScheduled {
		stopAtShutdown = nil
	}
	exit, isLeaving := n.terms.enter(stopAtShutdown)
	defer exit()
	if isLeaving && !job.isScheduled {
		return term, true, n.leftError()
	}
	go func() { stop(cmp.Or(n.await(ctx, waitTermEnd, term), ErrTermEnded)) }()
	err = job.work(ctx, &Lead{node: n, id: job.id, term: term})
	cause := context.Cause(ctx)
	if cause != nil && errors.Is(err, ctx.Err()) && !errors.Is(err, cause) {
		err = fmt.Errorf("%w: %w", err, cause)
	}
	return term, cause != nil && errors.Is(err, cause), err
}

// leftError is the cause with which a shutdown ends the work: ErrLeft, or ErrClosed during Close.
func (n *Node) leftError() error {
	return n.withReason(newError(ErrLeft, ""))
}

// nativeQuorum returns the quorum for the library, where 0 means no vote.
func (o LeaderOptions) nativeQuorum() int {
	if o.Quorum == QuorumNone {
		return 0
	}
	return cmp.Or(o.Quorum, QuorumAuto)
}

// check validates the one option that the library does not see.
func (o LeaderOptions) check() error {
	if o.Timeout < 0 {
		return newError(ErrInvalidArgument,
			fmt.Sprintf("the timeout is %v; choose a positive one, or 0 for none", o.Timeout))
	}
	return nil
}

// awaitTerm waits until a candidate leads, and returns its term; 0 if its job is over.
func (n *Node) awaitTerm(ctx context.Context, id watchID, timeout time.Duration) (
	term uint64, err error) {
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	err = n.poll(ctx, id, sharedEvents, func(flags uint32) (err error) {
		term, err = gossip_term_wait(id, flags, 0)
		return err
	})
	if term != 0 {
		err = contextError(ctx)
	}
	return term, err
}

// Leader returns the present member with the highest term under a name, and whether there is one.
// Any node may ask. It is a hint: only the leader knows whether its lease still runs.
//
// It fails with ErrNotReady while the node is not synced.
func (n *Node) Leader(name string) (Member, bool, error) {
	defer runtime.KeepAlive(n)
	found, err := gossip_leader(n.id, name)
	if len(found) == 0 {
		return Member{}, false, err
	}
	return found[0], true, nil
}
