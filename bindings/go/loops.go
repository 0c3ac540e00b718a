//go:build cgo

package clustergossip

// Tracks the loops over listeners. A leaving node waits for their backlog, except for that of a
// loop whose own body has called Leave or Close.

import (
	"bytes"
	"runtime"
	"slices"
	"sync"
)

// loop is a running [Subscription.All] of a listener.
type loop struct {
	queue     queueID
	goroutine string
	// The reader mode of its queue while it can continue.
	reader int32
	// Whether its goroutine is inside Leave or Close.
	blocked bool
}

// loops are the running loops of one node.
type loops struct {
	mutex   sync.Mutex
	running []*loop
}

// enter registers a loop of the calling goroutine, until the result is called.
func (l *loops) enter(queue queueID, runsHandler bool) (exit func()) {
	entered := &loop{queue: queue, goroutine: goroutineID(), reader: readerServing}
	if runsHandler {
		entered.reader = readerCallbacks
	}
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.running = append(l.running, entered)
	_ = gossip_queue_set_reader(queue, entered.reader)
	return func() {
		l.mutex.Lock()
		defer l.mutex.Unlock()
		l.running = slices.DeleteFunc(l.running, func(each *loop) bool { return each == entered })
		l.updateReader(queue)
	}
}

// blockOwn keeps the node from waiting for the loops of the calling goroutine, until the result is
// called.
func (l *loops) blockOwn() (unblock func()) {
	if l == nil {
		// A zero Node has no loops.
		return func() {}
	}
	goroutine := goroutineID()
	l.setBlocked(goroutine, true)
	return func() { l.setBlocked(goroutine, false) }
}

func (l *loops) setBlocked(goroutine string, blocked bool) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	for _, each := range l.running {
		if each.goroutine == goroutine {
			each.blocked = blocked
			l.updateReader(each.queue)
		}
	}
}

// updateReader requires the mutex.
func (l *loops) updateReader(queue queueID) {
	reader := int32(readerTracked)
	serves := func(each *loop) bool { return each.queue == queue && !each.blocked }
	if at := slices.IndexFunc(l.running, serves); at >= 0 {
		reader = l.running[at].reader
	}
	// This fails only if the queue was freed, and then nobody waits for it.
	_ = gossip_queue_set_reader(queue, reader)
}

// goroutineID reads the number from the first line of a stack trace: "goroutine 18 [running]:".
// Close takes no context, so nothing else can tell that a loop's body has called it.
func goroutineID() string {
	var trace [32]byte
	line := trace[:runtime.Stack(trace[:], false)]
	id, _, _ := bytes.Cut(bytes.TrimPrefix(line, []byte("goroutine ")), []byte(" "))
	return string(id)
}

// begin reports messages that are about to be handed out. It removes the requests that have
// expired or were refused.
func (q queueID) begin(changes []Change) []Change {
	return slices.DeleteFunc(changes, func(change Change) bool {
		failed := change.Kind == KindMessage && gossip_queue_begin(q, change.Seq) != nil
		return failed && change.Seq != 0
	})
}
