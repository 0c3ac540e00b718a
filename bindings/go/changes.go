//go:build cgo

package clustergossip

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// Maximum number of changes that Take returns: enough to make the native calls of a batch
	// cheap.
	batch = 256
	// Maximum number of changes in a batch for a channel, and size of the channel's buffer. Smaller
	// than batch, because changes that have left the queue are no longer conflated.
	channelBatch = 64
	// Pause before a goroutine reads again after it found no memory: long enough that a lasting
	// lack keeps no processor busy.
	memoryPause = 100 * time.Millisecond
)

// Filter selects the changes of a subscription. The zero Filter selects all changes of entries.
type Filter struct {
	// Kinds is a mask of kinds; 0 stands for KindEntries.
	Kinds Kind
	// Member selects changes about the member with this id; empty for all members.
	Member string
	// Key selects changes of entries under this key; empty for all keys except reserved ones.
	// Reserved keys, which begin with "cluster:", need a Key or Prefix that begins so. Set Key or
	// Prefix, not both.
	Key string
	// Prefix selects changes of entries whose key begins with it; empty as for Key.
	Prefix string
	// Initial begins with everything that exists, as joined members and changed entries, followed
	// by KindInitialDone. No change is lost or repeated.
	Initial bool
	// NoSelf leaves out the node's own entries and membership.
	NoSelf bool
	// After has the positions at which journals continue, by member id: the Seq of the last entry
	// that you have handled.
	After map[string]uint64
	// View makes the changes of entries add up to what [Node.Get] returns, because an entry also
	// goes and returns with its owner. [Change.View] says what happened. It implies Initial.
	View bool
	// Shared selects the shared values instead of the entries of members; see [Node.Share]. It takes
	// neither Member nor NoSelf.
	Shared bool
}

// Subscription delivers changes of a node in batches. Make one with [Node.Subscribe]. It ends with
// [Subscription.Close], or when the node is closed.
type Subscription struct {
	inbox
	// Keeps the node reachable: a collected node is closed, and its changes end.
	node *Node
	// Keeps a Consensus reachable whose changes these are, for the same reason.
	consensus *Consensus
	reader    changeReader
	// Whether it delivers messages, which the library tracks until they are handed out.
	isListener bool
	// Whether its loop calls a handler, which a leaving node lets finish.
	runsHandler bool
	// Whether a goroutine takes. Guards reader, awaited and over.
	busy atomic.Bool
	// Done of the last context that Take got before its end, until Take has reported that end.
	awaited <-chan struct{}
	// Why no more changes come; nil if Close was called first.
	over    error
	ended   atomic.Bool
	once    sync.Once
	cleanup runtime.Cleanup
}

// inbox has the resources of a subscription. It is a separate type, because a cleanup must not
// refer to the object that it watches.
type inbox struct {
	queue queueID
	alarm alarm
}

// alarm lets a goroutine sleep until a queue has changes.
type alarm interface {
	// await returns when the queue has changes, the context is done or the alarm is closed. It may
	// also return early.
	await(ctx context.Context, queue queueID)
	close()
}

// newInbox makes a queue with a poller, which wakes sooner, or else with a waiter.
func newInbox() (inbox, error) {
	queue, err := newQueue()
	if err != nil {
		return inbox{}, err
	}
	if poller := newPoller(queue); poller != nil {
		return inbox{queue, poller}, nil
	}
	waiter, err := addWaiter()
	if err != nil {
		queue.free()
		return inbox{}, err
	}
	return inbox{queue, waiter}, nil
}

func (i inbox) free() {
	i.queue.free()
	i.alarm.close()
}

// Subscribe subscribes to the node's changes from this call on. Close the subscription after use.
//
// Changes that nobody takes stay in the subscription's queue. Changes of one key are conflated
// there, so the queue never outgrows the state and no latest value is lost. Of log lines, warnings
// and refused entries, the queue keeps the latest 1,024.
//
// It fails with ErrInvalidArgument if the filter has both Key and Prefix.
func (n *Node) Subscribe(filter Filter) (*Subscription, error) {
	defer runtime.KeepAlive(n)
	if filter.Key != "" && filter.Prefix != "" {
		return nil, newError(ErrInvalidArgument, "set either Filter.Key or Prefix, not both")
	}
	kinds := filter.Kinds
	if kinds == 0 {
		kinds = KindEntries
	}
	var flags uint32
	if filter.Initial {
		flags |= subInitial
	}
	if filter.NoSelf {
		flags |= subNoSelf
	}
	if filter.View {
		flags |= subView
	}
	if filter.Shared {
		flags |= subShared
	}
	var member, key *string
	if filter.Member != "" {
		member = &filter.Member
	}
	if filter.Key != "" {
		key = &filter.Key
	} else if filter.Prefix != "" {
		key = &filter.Prefix
		flags |= subPrefix
	}
	return n.subscribe(func(queue queueID) error {
		return queue.subscribe(n.id, kinds, member, key, flags, filter.After)
	})
}

// subscribe makes a queue, and a subscription of it with call.
func (n *Node) subscribe(call func(queueID) error) (*Subscription, error) {
	box, err := newInbox()
	if err != nil {
		return nil, err
	}
	s := &Subscription{inbox: box, node: n}
	if err := call(s.queue); err != nil {
		s.free()
		return nil, err
	}
	s.cleanup = runtime.AddCleanup(s, inbox.free, s.inbox)
	return s, nil
}

// Take returns the waiting changes in their order, at most 256. If there are none, it waits for the
// first.
//
// If a context ends after Take has got it, one call with it fails with its error, even if changes
// wait. So a loop over Take with one context ends, however busy the node is. Otherwise a context
// that is done polls: Take returns the waiting changes, and does not wait.
//
// It fails with the context's error; with ErrClosed if the subscription was closed; with ErrClosed,
// ErrLeft or ErrFailed if all changes were taken and the node is in that state; with ErrBusy while
// another goroutine takes; and with ErrNoResources if there is no memory for the changes, which
// then wait for the next call. Log lines and warnings come until the node is closed.
func (s *Subscription) Take(ctx context.Context) ([]Change, error) {
	return s.take(ctx, batch, nil)
}

// All iterates over the changes in their order, and waits for further ones:
//
//	for change, err := range subscription.All(ctx) {
//		if err != nil {
//			return err
//		}
//		fmt.Println(change.Key, change.Value)
//	}
//
// The last pair has an error of [Subscription.Take] that says why no more changes come. No change
// comes after the end of the context; the error then also wraps the context's cause. If you leave
// the loop, the subscription stays open and continues with the next change.
//
// A leaving node waits up to leave_timeout for a loop over a listener to handle its backlog.
func (s *Subscription) All(ctx context.Context) iter.Seq2[Change, error] {
	return func(yield func(Change, error) bool) {
		if s.isListener {
			defer s.node.loops.enter(s.queue, s.runsHandler)()
		}
		err := contextError(ctx)
		var changes []Change
		for err == nil {
			// One at a time, so that the others stay in the queue if the loop ends.
			if changes, err = s.take(ctx, 1, changes); err == nil && !yield(changes[0], nil) {
				return
			}
			err = cmp.Or(contextError(ctx), err)
		}
		yield(Change{}, err)
	}
}

// take takes up to max changes. It reuses the memory of spare, an earlier result or nil.
func (s *Subscription) take(ctx context.Context, max int, spare []Change) ([]Change, error) {
	// So that a reader that waits keeps no old values alive.
	clear(spare)
	if ctx == nil {
		return nil, nilArgument("context")
	}
	if !s.busy.CompareAndSwap(false, true) {
		return nil, newError(ErrBusy, "")
	}
	defer s.busy.Store(false)
	defer runtime.KeepAlive(s)
	for {
		if s.ended.Load() {
			if s.over != nil {
				return nil, s.over
			}
			return nil, newError(ErrClosed, "")
		}
		if ctx.Err() == nil {
			s.awaited = ctx.Done()
		} else if s.awaited == ctx.Done() {
			s.awaited = nil
			return nil, ctx.Err()
		}
		changes, status, err := s.queue.take(max, &s.reader, spare)
		switch {
		case err != nil:
			return nil, err
		case status == statusOK:
			if s.isListener {
				changes = s.queue.begin(changes)
			}
			// The queue has one subscription, so nothing follows the end of that.
			if last := len(changes) - 1; last >= 0 && changes[last].Kind == kindClosed {
				s.over = s.node.withReason(newError(Status(changes[last].Code), changes[last].Text))
				changes = changes[:last]
				s.Close()
			}
			if len(changes) > 0 {
				return changes, nil
			}
			continue
		case status == ErrTimeout:
		case s.ended.Load():
			// Close has freed the queue during the call.
			continue
		default:
			return nil, newError(status, "")
		}
		if err := ctx.Err(); err != nil {
			if s.awaited == ctx.Done() {
				s.awaited = nil
			}
			return nil, err
		}
		s.alarm.await(ctx, s.queue)
	}
}

// Close ends the subscription and drops the changes that were not taken. A waiting Take fails with
// ErrClosed. Requests that were not taken are refused, so that their callers can retry. Close
// always returns nil; a second call does nothing.
func (s *Subscription) Close() error {
	s.once.Do(func() {
		s.cleanup.Stop()
		s.ended.Store(true)
		s.free()
	})
	return nil
}

// Changes returns a channel that delivers the node's changes from this call on, in their order. The
// channel is closed when the context is done, or after the last change when the node has left, has
// failed or is closed. ctx.Err and [Node.Err] then say why. [Subscription.All] delivers the reason
// together with the changes. It also stops at once, whereas the channel still has up to 64 changes
// in its buffer when the context is done.
//
// A slow receiver loses no latest value and delays no other. Changes of one key are conflated (see
// Change.Conflated), except for up to 128 that have already left the queue. To stop reading before
// the node is closed, cancel the context: nothing else ends the goroutine that fills the channel.
func (n *Node) Changes(ctx context.Context, filter Filter) (<-chan Change, error) {
	if ctx == nil {
		return nil, nilArgument("context")
	}
	subscription, err := n.Subscribe(filter)
	if err != nil {
		return nil, err
	}
	channel := make(chan Change, channelBatch)
	go subscription.fill(ctx, channel)
	return channel, nil
}

// fill sends changes to the channel until the subscription ends or the context is done.
func (s *Subscription) fill(ctx context.Context, channel chan<- Change) {
	defer close(channel)
	defer s.Close()
	var changes []Change
	for ctx.Err() == nil {
		var err error
		changes, err = s.take(ctx, channelBatch, changes)
		if errors.Is(err, ErrNoResources) {
			select {
			case <-time.After(memoryPause):
				continue
			case <-ctx.Done():
				return
			}
		}
		if err != nil {
			return
		}
		for i := 0; i < len(changes) && ctx.Err() == nil; i++ {
			send(ctx, channel, &changes[i])
		}
	}
}

// send sends a change, unless the context ends while the channel is full.
func send(ctx context.Context, channel chan<- Change, change *Change) {
	// Tried alone first, because a select of two channels locks both.
	select {
	case channel <- *change:
	default:
		select {
		case channel <- *change:
		case <-ctx.Done():
		}
	}
}
