//go:build cgo

package clustergossip

// Tracks the work of leader jobs, schedules and Leading. A leaving node waits for that work, except
// for work that has itself called Leave or Close. The lease of that work runs out instead of being
// released.

import (
	"slices"
	"sync"
)

// runningWork is the work of one term.
type runningWork struct {
	goroutine string
	// Ends the context of the work; nil for a scheduled run, which a shutdown does not cancel.
	stop func(cause error)
	// The number of calls of Leave and Close in which its goroutine is waiting.
	blocked int
}

// terms is the running work of one node.
type terms struct {
	mutex     sync.Mutex
	running   []*runningWork
	isLeaving bool
}

// enter registers work of the calling goroutine, until exit is called. It also returns whether the
// node has begun to leave, in which case stop is never called.
func (t *terms) enter(stop func(cause error)) (exit func(), isLeaving bool) {
	entered := &runningWork{goroutine: goroutineID(), stop: stop}
	t.mutex.Lock()
	defer t.mutex.Unlock()
	t.running = append(t.running, entered)
	return func() {
		t.mutex.Lock()
		defer t.mutex.Unlock()
		t.running = slices.DeleteFunc(t.running, func(it *runningWork) bool { return it == entered })
	}, t.isLeaving
}

// stop ends the contexts of the work. Unlike the event of the library, it takes effect at once, and
// has the cause.
func (t *terms) stop(cause error) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	t.isLeaving = true
	for _, each := range t.running {
		if each.stop != nil {
			each.stop(cause)
		}
	}
}

// blockOwn keeps the node from waiting for the work of the calling goroutine, until the result is
// called.
func (t *terms) blockOwn() (unblock func()) {
	goroutine := goroutineID()
	t.addBlocked(goroutine, 1)
	return func() { t.addBlocked(goroutine, -1) }
}

func (t *terms) addBlocked(goroutine string, calls int) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	for _, each := range t.running {
		if each.goroutine == goroutine {
			each.blocked += calls
		}
	}
}

// isAllBlocked reports whether work is running, and all of it waits in Leave or Close.
func (t *terms) isAllBlocked() bool {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	canReturn := func(each *runningWork) bool { return each.blocked == 0 }
	return len(t.running) > 0 && !slices.ContainsFunc(t.running, canReturn)
}
