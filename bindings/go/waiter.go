//go:build cgo

package clustergossip

import (
	"cmp"
	"context"
	"sync"
	"time"
)

// waiters are the waits and subscriptions of the process. They share one queue, so a goroutine that
// waits costs no thread. One goroutine takes from that queue, and wakes the waiter with the tag of
// each event. Queue and goroutine exist only while there are waiters.
var waiters struct {
	mu      sync.Mutex
	queue   queueID
	byTag   map[uint64]*waiter
	lastTag uint64
}

// waiter is woken by the events with its tag: those of sub, or the notice that the queue of a
// Subscription is ready. Changes stay in that queue, so that no reader delays another.
type waiter struct {
	queue queueID
	tag   uint64
	sub   subID
	woken chan struct{}
	// Receives the reason why no more events come.
	ended chan error
}

// subscriber subscribes a queue to events, which then have the tag.
type subscriber func(queue queueID, tag uint64) (subID, error)

// newWaiter returns the waiter of a new subscription. The caller must close it.
func newWaiter(subscribe subscriber) (*waiter, error) {
	w, err := addWaiter()
	if err != nil {
		return nil, err
	}
	if w.sub, err = subscribe(w.queue, w.tag); err != nil {
		w.close()
		return nil, err
	}
	return w, nil
}

// addWaiter returns a waiter that has no events yet. The caller must close it.
func addWaiter() (*waiter, error) {
	waiters.mu.Lock()
	defer waiters.mu.Unlock()
	if len(waiters.byTag) == 0 {
		queue, err := newQueue()
		if err != nil {
			return nil, err
		}
		waiters.queue, waiters.byTag = queue, map[uint64]*waiter{}
		go wakeAll(queue)
	}
	waiters.lastTag++
	w := &waiter{queue: waiters.queue, tag: waiters.lastTag,
		woken: make(chan struct{}, 1), ended: make(chan error, 1)}
	waiters.byTag[w.tag] = w
	return w, nil
}

// close removes the waiter, and wakes a goroutine that still waits for it.
func (w *waiter) close() {
	w.sub.end()
	wake(w.tag, nil)
	waiters.mu.Lock()
	defer waiters.mu.Unlock()
	delete(waiters.byTag, w.tag)
	if len(waiters.byTag) == 0 {
		waiters.queue.free()
	}
}

// wakeAll wakes waiters until the queue is freed.
func wakeAll(queue queueID) {
	for status := statusOK; status != ErrClosed; {
		if status = queue.takeTags(wake); status != statusOK && status != ErrClosed {
			time.Sleep(memoryPause)
		}
	}
}

// wake wakes the waiter with this tag, if it still waits. end is nil unless the event is its last.
func wake(tag uint64, end error) {
	waiters.mu.Lock()
	defer waiters.mu.Unlock()
	switch w := waiters.byTag[tag]; {
	case w == nil:
	case end != nil && len(w.ended) == 0:
		w.ended <- end
	case len(w.woken) == 0:
		w.woken <- struct{}{}
	}
}

// until calls look until it reports true or an error: at once, and after each event.
func (w *waiter) until(ctx context.Context, look func() (bool, error)) error {
	var end error
	for {
		if done, err := look(); done || err != nil {
			return err
		}
		if err := cmp.Or(end, contextError(ctx)); err != nil {
			return err
		}
		select {
		case <-w.woken:
		case end = <-w.ended:
		case <-ctx.Done():
		}
	}
}

// lookUntil is [waiter.until] with a waiter of its own, which it makes only if it has to wait.
func lookUntil(ctx context.Context, subscribe subscriber, look func() (bool, error)) error {
	if done, err := look(); done || err != nil {
		return err
	}
	if err := contextError(ctx); err != nil {
		return err
	}
	w, err := newWaiter(subscribe)
	if err != nil {
		return err
	}
	defer w.close()
	return w.until(ctx, look)
}
