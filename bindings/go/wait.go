//go:build cgo

package clustergossip

import (
	"context"
	"errors"
	"fmt"
	"math"
	"runtime"
	"time"
)

// WaitForMembers waits until the node sees at least this number of living members, itself included.
//
// If the context ends first, it fails with an error that says what is missing, and wraps the
// context's error and cause. It fails with ErrClosed if the node is closed meanwhile, and at once
// with ErrLeft, ErrBanned or ErrFailed if the node is in that state.
func (n *Node) WaitForMembers(ctx context.Context, alive int) error {
	if alive < 0 {
		return newError(ErrInvalidArgument, "a number of members is not negative")
	}
	return n.await(ctx, waitMembers, alive, func() (bool, error) {
		return looked(n.id.membersThere(alive))
	})
}

// WaitSynced waits until the node's view is complete: it has once equalled the view of a peer, or
// the node has no seeds, or has founded a cluster. It fails like WaitForMembers.
func (n *Node) WaitSynced(ctx context.Context) error {
	return n.await(ctx, waitSynced, 0, func() (bool, error) {
		return looked(n.id.synced())
	})
}

// looked converts the status of a waiting call that had a timeout of 0: ErrTimeout means not yet.
func looked(status Status) (bool, error) {
	switch status {
	case statusOK:
		return true, nil
	case ErrTimeout:
		return false, nil
	default:
		return false, newError(status, "")
	}
}

// Leave leaves the cluster: it announces the departure and waits for acknowledgements. The node can
// still be read, but not written; close it afterwards.
//
// It fails with ErrTimeout if too few members acknowledge within the setting leave_timeout, or with
// an error that wraps the context's if the context ends first. The node leaves in both cases.
func (n *Node) Leave(ctx context.Context) error {
	return n.await(ctx, waitLeft, 0, func() (bool, error) {
		// Read the state before the call: if the node had left by then, the call's result is final.
		state, err := n.id.state()
		if err != nil {
			return false, err
		}
		done, err := looked(n.id.leave())
		if !done && err == nil && state == StateLeft {
			err = newError(ErrTimeout, "")
		}
		return done, err
	})
}

// await calls look until it reports true or an error: at once, and after each change of the members
// or of the node. The error says what the wait, one of wait..., lacks.
func (n *Node) await(ctx context.Context, wait int32, alive int, look func() (bool, error)) error {
	defer runtime.KeepAlive(n)
	start := time.Now()
	err := lookUntil(ctx, n.id.subscribeWaiter, look)
	if err == nil {
		return nil
	}
	return n.withReason(explained(ctx, err, n.id.explain(wait, alive, time.Since(start))))
}

// explained adds the explanation of a failed wait to its error, if it explains this error.
func explained(ctx context.Context, err, explanation error) error {
	var why *Error
	if !errors.As(explanation, &why) {
		return err
	}
	if ctx != nil && ctx.Err() != nil && errors.Is(err, ctx.Err()) {
		return fmt.Errorf("%w: %s", err, why.Message)
	}
	if errors.Is(err, why.Status) {
		return why
	}
	return err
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
	switch state {
	case StateLeft:
		err = newError(ErrLeft, "")
	case StateFailed:
		err = explained(context.Background(), newError(ErrFailed, ""),
			n.id.explain(waitMembers, math.MaxInt32, 0))
	}
	return n.withReason(err)
}

// Close leaves the cluster and closes the node. It waits for acknowledgements for at most the
// setting leave_timeout. Subscriptions and channels of the node end after the last change, and
// calls that wait for the node fail with ErrClosed. Because the node leaves first, that error may
// match ErrLeft too. A second call only waits for the first one.
func (n *Node) Close() error {
	return n.end(true)
}

// Kill closes the node without leaving, for tests: to the other members, the node has crashed.
func (n *Node) Kill() error {
	return n.end(false)
}

func (n *Node) end(leave bool) (err error) {
	n.once.Do(func() {
		n.cleanup.Stop()
		n.closing.Store(true)
		if leave {
			// Ignore the error: the node must also be closed if nobody has acknowledged, or if it
			// had left, was banned or has failed.
			_ = n.Leave(context.Background())
		}
		if err = gossip_close(n.id); err != nil {
			err = fmt.Errorf("closing node %s: %w", n.member, err)
		}
	})
	return err
}
