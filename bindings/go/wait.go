//go:build cgo

package clustergossip

import (
	"context"
	"errors"
	"fmt"
	"runtime"
)

// WaitForMembers waits until the node sees at least this number of living members, itself included.
//
// If the context ends first, it fails with an error that says what is missing, and wraps the
// context's error and cause. It fails with ErrClosed if the node is closed meanwhile, and at once
// with ErrLeft, ErrBanned or ErrFailed if the node is in that state.
func (n *Node) WaitForMembers(ctx context.Context, alive int) error {
	if alive < 0 {
		return newError(ErrInvalidArgument, "the member count must not be negative")
	}
	return n.await(ctx, waitMembers, uint64(alive))
}

// WaitSynced waits until the node's view is complete: it has matched the view of a synced member,
// or the node has bootstrapped a new cluster. It fails like WaitForMembers.
func (n *Node) WaitSynced(ctx context.Context) error {
	return n.await(ctx, waitSynced, 0)
}

// WaitAnnounced waits until all present members have seen the node's current weight, tags and name.
// To drain a node, set its weight to 0 and wait here: afterwards no member assigns a key to it. It
// fails like WaitForMembers.
func (n *Node) WaitAnnounced(ctx context.Context) error {
	return n.await(ctx, waitAnnounced, 0)
}

// Leave leaves the cluster: it announces the departure and waits for acknowledgements. The node can
// still be read, but not written; close it afterwards.
//
// It fails with ErrTimeout if too few members acknowledge within the setting leave_timeout, or with
// an error that wraps the context's if the context ends first. The node leaves in both cases.
//
// Endpoints are withdrawn first, and the work of [Node.RunAsLeader] and [Node.Leading] is canceled.
// That work and scheduled runs get 25 s to return, or leave_timeout if that is set.
//
// Loops over listeners, the handlers of [Node.OnRequest] and this node's open requests then get
// leave_timeout to finish, and can use the whole API meanwhile. A warning counts the messages that
// remain. A handler that is still running then gets as long as a job. The node does not wait for
// work, a loop or a handler on the calling goroutine.
func (n *Node) Leave(ctx context.Context) error {
	defer n.loops.blockOwn()()
	defer n.terms.blockOwn()()
	n.terms.stop(n.leftError())
	n.stopWork(ctx)
	if err := gossip_leave_nowait(n.id); err != nil {
		return err
	}
	err := n.await(ctx, waitLeft, 0)
	if why, is := err.(*Error); is && why.Status == ErrLeft {
		return newError(ErrTimeout, why.Message)
	}
	if err != nil && ctx != nil && ctx.Err() != nil {
		// The process may exit next, which must not look like a crash.
		_ = gossip_leave_timed_out(n.id)
	}
	return err
}

// await waits for a condition of the node itself, which is one of wait....
func (n *Node) await(ctx context.Context, wait int32, number uint64) error {
	id, err := gossip_watch_node(n.id, wait, number, nil)
	if err != nil {
		return err
	}
	defer id.free()
	_, err = n.wait(ctx, id, 0)
	return err
}

// wait waits until a watch has a result.
func (n *Node) wait(ctx context.Context, id watchID, flags uint32) (entry Entry, err error) {
	err = n.poll(ctx, id, sharedEvents, func(more uint32) (err error) {
		entry, err = id.look(flags | more)
		return err
	})
	return entry, err
}

// watchEvents wakes a goroutine that waits for a watch.
type watchEvents interface {
	// next waits for an event, and may return early. An error means that the wait must stop.
	next(ctx context.Context) error
	close()
}

// sharedEvents subscribes the queue that all waiters share to a watch.
func sharedEvents(id watchID) (watchEvents, error) {
	return id.waiter(eventsWait)
}

// poll looks at a watch until it has a result: at once, and after each of its events. Every wait of
// this package is one of these.
func (n *Node) poll(ctx context.Context, id watchID, subscribe func(watchID) (watchEvents, error),
	look func(flags uint32) error) error {
	defer runtime.KeepAlive(n)
	var events watchEvents
	stop := contextError(ctx)
	for stop == nil {
		if err := look(watchBrief); !errors.Is(err, ErrTimeout) {
			return n.withReason(err)
		}
		if events != nil {
			stop = events.next(ctx)
		} else if events, stop = subscribe(id); stop == nil {
			// Made this late, because many waits end at their first look.
			defer events.close()
		}
	}
	return n.withReason(explained(stop, look(0)))
}

// explained returns the error of a wait that had to stop, from the error of its last look. The
// error of a context gets the text that says what is missing.
func explained(stop, last error) error {
	missing, is := last.(*Error)
	if !is || missing.Status != ErrTimeout {
		return last
	}
	if _, is := stop.(*Error); is {
		return stop
	}
	return fmt.Errorf("%w: %s", stop, missing.Message)
}

// withReason adds to the error of a wait why the node has left or failed.
func (n *Node) withReason(err error) error {
	var ended *Error
	if !errors.As(err, &ended) {
		return err
	}
	if ended.Status == ErrLeft && n.closing.Load() {
		return causedError(ErrClosed, "the node was closed", ErrLeft)
	}
	if ended.Status == ErrFailed {
		if _, why := gossip_members_get(n.id, 0); errors.Is(why, ErrIDTaken) {
			return causedError(ErrFailed, ended.Message, ErrIDTaken)
		}
	}
	return err
}

// Err returns why the node has ended: an error with ErrClosed, ErrLeft or ErrFailed. Until then it
// returns nil. It explains why a channel of [Node.Changes] or a [View] has ended.
func (n *Node) Err() error {
	defer runtime.KeepAlive(n)
	state, err := n.id.state()
	if state == StateLeft || state == StateFailed {
		// Fails at once, with the reason.
		return n.WaitSynced(context.Background())
	}
	return err
}

// Close leaves the cluster and closes the node. It waits for acknowledgements for at most the
// setting leave_timeout. Subscriptions and channels of the node end after the last change, and
// calls that wait for the node fail with ErrClosed. Because the node leaves first, that error may
// match ErrLeft too. A second call only waits for the first one.
//
// Endpoints are withdrawn first, and jobs, handlers and open requests finish; see [Node.Leave].
func (n *Node) Close() error {
	n.reportPanic()
	return n.end(true)
}

// Kill closes the node without leaving, for tests: to the other members, the node has crashed.
func (n *Node) Kill() error {
	return n.end(false)
}

func (n *Node) end(leave bool) (err error) {
	// Also for a second call, which waits for the first one.
	defer n.loops.blockOwn()()
	defer n.terms.blockOwn()()
	n.once.Do(func() {
		n.cleanup.Stop()
		n.closing.Store(true)
		n.terms.stop(n.leftError())
		if leave {
			// Ignore the error: the node must also be closed if nobody has acknowledged, or if it
			// had left, was banned or has failed.
			_ = n.Leave(context.Background())
		}
		n.queues.close()
		if err = gossip_close(n.id); err != nil {
			err = fmt.Errorf("closing node %s: %w", n.member, err)
		}
		// Only now, because Kill must not announce a withdrawal.
		n.endServices()
	})
	return err
}
