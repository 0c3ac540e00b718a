//go:build cgo

package clustergossip

// Calls of queues, which hold the events of subscriptions.

// #cgo noescape shim_take
// #cgo nocallback shim_take
// #cgo noescape gossip_events_free
// #cgo nocallback gossip_events_free
// #include "shim_base.h"
import "C"

import (
	"fmt"
	"runtime"
	"strings"
	"unsafe"
)

func newQueue() (queueID, error) {
	return gossip_queue_new(0)
}

// subscribe subscribes the queue to changes of a node. nil stands for all members or all keys.
// after has the positions behind which journals begin, by member id.
func (q queueID) subscribe(node nodeID, what Kind, member, key *string, flags uint32,
	after map[string]uint64) error {
	var lines strings.Builder
	for id, position := range after {
		fmt.Fprintf(&lines, "%d %s\n", position, id)
	}
	_, err := gossip_subscribe_queue_with(node, uint32(what), member, key, flags, lines.String(), q, 0)
	return err
}

func (s subID) end() {
	gossip_unsubscribe_nowait(s)
}

// takeTags waits for events, forever if the timeout is negative, and passes the tag of each to a
// function. With the last event of a subscription, it also passes the reason for that end.
func (q queueID) takeTags(timeoutMs C.int32_t, each func(tag uint64, end error)) Status {
	var events *C.gossip_events
	if status := C.gossip_queue_take(q.c(), batch, timeoutMs, &events); status != C.GOSSIP_OK {
		return Status(status)
	}
	defer C.gossip_events_free(events)
	for i := range C.gossip_events_len(events) {
		event := C.gossip_events_at(events, i)
		var end error
		if Kind(C.gossip_event_kind(event)) == kindClosed {
			end = newError(Status(C.gossip_event_code(event)),
				C.GoString(C.gossip_event_text(event, nil)))
		}
		each(uint64(C.gossip_event_tag(event)), end)
	}
	return statusOK
}

// notify gives the other queue one event with the tag, as soon as this one has events.
func (q queueID) notify(other queueID, tag uint64) {
	gossip_queue_notify(q, other, tag)
}

// heldBatch is a batch of events that could not be packed for lack of memory. The garbage collector
// frees it with its subscription.
type heldBatch struct {
	events  *C.gossip_events
	cleanup runtime.Cleanup
}

func hold(events *C.gossip_events) *heldBatch {
	held := &heldBatch{events: events}
	held.cleanup = runtime.AddCleanup(held, func(events *C.gossip_events) {
		C.gossip_events_free(events)
	}, events)
	return held
}

// release returns the events, which the caller must free or hold again.
func (h *heldBatch) release() *C.gossip_events {
	if h == nil {
		return nil
	}
	h.cleanup.Stop()
	return h.events
}

// take takes up to max changes, without waiting. The status is ErrTimeout if there are none, and
// ErrNoResources if the next call must try again. spare is as in changeReader.read.
func (q queueID) take(max int, reader *changeReader, spare []Change) ([]Change, Status, error) {
	result := C.shim_take(q.c(), C.size_t(max), reader.held.release())
	events := (*C.gossip_events)(result.object)
	reader.held = nil
	if result.status != C.GOSSIP_OK {
		if events != nil {
			reader.held = hold(events)
		}
		return nil, Status(result.status), nil
	}
	changes, err := reader.read(unsafe.Slice((*byte)(result.data), result.len), spare)
	C.gossip_events_free(events)
	return changes, statusOK, err
}

func (q queueID) free() {
	gossip_queue_free(q)
}
