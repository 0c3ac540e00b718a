//go:build cgo

package clustergossip

// Calls of queues, which hold the events of subscriptions.

// #cgo noescape shim_take
// #cgo nocallback shim_take
// #cgo noescape gossip_events_free
// #cgo nocallback gossip_events_free
// #include "shim.h"
import "C"

import (
	"fmt"
	"runtime"
	"strings"
	"unsafe"
)

// queueID is the id of a queue in the library.
type queueID uint64

func newQueue() (queueID, error) {
	var queue C.gossip_queue
	err := check(Status(C.gossip_queue_new(0, &queue)))
	return queueID(queue.id), err
}

func (q queueID) c() C.gossip_queue {
	return C.gossip_queue{id: C.uint64_t(q)}
}

// subscribe subscribes the queue to changes of a node. nil stands for all members or all keys.
// after has the positions behind which journals begin, by member id.
func (q queueID) subscribe(node nodeID, what Kind, member, key *string, flags uint32,
	after map[string]uint64) error {
	who, whoLen := optional(member)
	keyText, keyLen := optional(key)
	var lines strings.Builder
	for id, position := range after {
		fmt.Fprintf(&lines, "%d %s\n", position, id)
	}
	positions, err := cText("the positions", lines.String())
	if err != nil {
		return err
	}
	defer C.free(unsafe.Pointer(positions))
	status := C.shim_subscribe(C.uint64_t(node), C.uint32_t(what), who, whoLen, keyText, keyLen,
		C.uint32_t(flags), positions, C.uint64_t(q))
	if status != C.GOSSIP_OK {
		return argumentError(Status(status), what, member, key, flags)
	}
	return nil
}

// subID is the id of a subscription in the library.
type subID uint64

func (s subID) end() {
	C.gossip_unsubscribe_nowait(C.gossip_sub{id: C.uint64_t(s)})
}

// subscribeWaiter is the subscriber for changes of the members and of the node itself.
func (n nodeID) subscribeWaiter(queue queueID, tag uint64) (subID, error) {
	var sub C.gossip_sub
	status := C.gossip_subscribe_queue(n.c(), C.uint32_t(KindMembers|KindNode), nil, nil, 0, 0,
		queue.c(), C.uint64_t(tag), &sub)
	return subID(sub.id), check(Status(status))
}

// takeTags waits for events, and passes the tag of each to a function. With the last event of a
// subscription, it also passes the reason for that end.
func (q queueID) takeTags(each func(tag uint64, end error)) Status {
	var events *C.gossip_events
	if status := C.gossip_queue_take(q.c(), batch, -1, &events); status != C.GOSSIP_OK {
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

// merge subscribes the queue to the merged value of a key.
func (q queueID) merge(node nodeID, key string, merge Merge) error {
	var buf errbuf
	var sub C.gossip_sub
	return buf.check(C.gossip_merge_queue(node.c(), chars(key), C.size_t(len(key)),
		C.int32_t(merge), q.c(), 0, &sub, &buf[0], C.GOSSIP_ERRBUF))
}

// notify gives the other queue one event with the tag, as soon as this one has events.
func (q queueID) notify(other queueID, tag uint64) {
	C.gossip_queue_notify(q.c(), other.c(), C.uint64_t(tag))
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
// ErrNoResources if the next call must try again.
func (q queueID) take(max int, reader *changeReader) ([]Change, Status, error) {
	list := C.shim_take(C.uint64_t(q), C.size_t(max), 0, reader.held.release())
	reader.held = nil
	if list.status != C.GOSSIP_OK {
		if list.list != nil {
			reader.held = hold((*C.gossip_events)(list.list))
		}
		return nil, Status(list.status), nil
	}
	changes, err := reader.read(packed(list))
	C.gossip_events_free((*C.gossip_events)(list.list))
	return changes, statusOK, err
}

func (q queueID) free() {
	C.gossip_queue_free(q.c())
}
