//go:build cgo

package clustergossip

import (
	"context"
	"sync"
	"time"
)

// waiters are the waits of the process, and its subscriptions without a poller. They share one
// queue, so a goroutine that waits costs no thread. One goroutine takes from that queue, and wakes
// the waiter with the tag of each event. Queue and goroutine exist only while there are waiters.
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
		if status = queue.takeTags(-1, wake); status != statusOK && status != ErrClosed {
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

func (w *waiter) await(ctx context.Context, queue queueID) {
	// This fails only after Close, which also wakes the waiter.
	queue.notify(w.queue, w.tag)
	select {
	case <-w.woken:
	case <-ctx.Done():
	}
}

// next waits for the next event. An error means that the context is done, or that no more come.
func (w *waiter) next(ctx context.Context) error {
	select {
	case <-w.woken:
	case end := <-w.ended:
		return end
	case <-ctx.Done():
	}
	return contextError(ctx)
}
