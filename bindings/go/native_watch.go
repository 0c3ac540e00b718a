//go:build cgo

package clustergossip

// Calls of watches: consensus checks and proofs of delivery.

// #cgo noescape gossip_entries_free
// #cgo nocallback gossip_entries_free
// #include "shim.h"
import "C"

import (
	"strings"
	"unsafe"
)

// Kinds of change that only this package gets.
const (
	kindHeld  Kind = C.GOSSIP_EVENT_HELD
	kindAsked Kind = C.GOSSIP_EVENT_ASKED
)

// watchID is the id of a watch in the library.
type watchID uint64

func (w watchID) c() C.gossip_watch {
	return C.gossip_watch{id: C.uint64_t(w)}
}

// optionalText copies a text like cText; an empty one stands for none. The caller frees the copy.
func optionalText(what, s string) (*C.char, error) {
	if s == "" {
		return nil, nil
	}
	return cText(what, s)
}

// keyPart copies a key and the field that must agree. The caller calls free.
func keyPart(part KeyPart) (key *C.char, size C.size_t, field *C.char, free func(), err error) {
	if field, err = optionalText("the field", part.Field); err != nil {
		return nil, 0, nil, nil, err
	}
	if part.Key != "" {
		key = C.CString(part.Key)
	}
	return key, C.size_t(len(part.Key)), field, func() {
		C.free(unsafe.Pointer(key))
		C.free(unsafe.Pointer(field))
	}, nil
}

func (n nodeID) watchConsensus(on KeyPart, membersMin int, tag string) (watchID, error) {
	key, size, field, free, err := keyPart(on)
	if err != nil {
		return 0, err
	}
	defer free()
	cTag, err := optionalText("the tag", tag)
	if err != nil {
		return 0, err
	}
	defer C.free(unsafe.Pointer(cTag))
	var buf errbuf
	var watch C.gossip_watch
	err = buf.check(C.gossip_watch_consensus(n.c(), key, size, field,
		C.size_t(max(membersMin, 0)), cTag, &watch, &buf[0], C.GOSSIP_ERRBUF))
	return watchID(watch.id), err
}

func (w watchID) key(part KeyPart) error {
	key, size, field, free, err := keyPart(part)
	if err != nil {
		return err
	}
	defer free()
	var buf errbuf
	return buf.check(C.gossip_watch_key(w.c(), key, size, field, &buf[0], C.GOSSIP_ERRBUF))
}

func (n nodeID) watchHeld(seq uint64, holders Holders) (watchID, error) {
	if holders.named && len(holders.members) == 0 {
		return 0, newError(ErrInvalidArgument, "HeldByMembers has no member id")
	}
	var ids strings.Builder
	for _, member := range holders.members {
		if strings.IndexByte(member, 0) >= 0 {
			return 0, newError(ErrInvalidArgument, "the member's id contains a zero byte")
		}
		ids.WriteString(member)
		ids.WriteByte(0)
	}
	var members unsafe.Pointer
	if ids.Len() > 0 {
		members = unsafe.Pointer(unsafe.StringData(ids.String()))
	}
	var buf errbuf
	var watch C.gossip_watch
	err := buf.check(C.gossip_watch_held(n.c(), C.uint64_t(seq), C.int32_t(holders.count), members,
		C.size_t(ids.Len()), &watch, &buf[0], C.GOSSIP_ERRBUF))
	return watchID(watch.id), err
}

// look returns the agreed entry, or ErrTimeout. With next, only an agreement that it has not
// returned yet. With explain, the error says what is missing.
func (w watchID) look(next, explain bool) (entry Entry, err error) {
	var buf errbuf
	var text *C.char
	if explain {
		text = &buf[0]
	}
	var flags C.uint32_t
	if next {
		flags = C.GOSSIP_WATCH_NEXT
	}
	var entries *C.gossip_entries
	status := C.gossip_watch_wait(w.c(), flags, 0, &entries, text, C.GOSSIP_ERRBUF)
	if err := buf.check(status); err != nil {
		return Entry{}, err
	}
	list := C.shim_entries(status, entries)
	if list.status != C.GOSSIP_OK {
		return Entry{}, newError(Status(list.status), "")
	}
	defer C.gossip_entries_free((*C.gossip_entries)(list.list))
	entry, _, err = readEntry(packed(list), texts{})
	return entry, err
}

// answer computes the parts of entries for which the library asks.
func (w watchID) answer(part func(Entry) []byte) error {
	var entries *C.gossip_entries
	status := C.gossip_watch_asked(w.c(), &entries)
	list := C.shim_entries(status, entries)
	if list.status != C.GOSSIP_OK {
		return newError(Status(list.status), "")
	}
	asked := (*C.gossip_entries)(list.list)
	defer C.gossip_entries_free(asked)
	found, err := readEntries(packed(list), texts{})
	for i, entry := range found {
		answer := partOf(entry, part)
		C.shim_answer(w.c(), asked, C.size_t(i), byteChars(answer), C.size_t(len(answer)))
	}
	return err
}

// subscriber returns the subscriber for these events of the watch.
func (w watchID) subscriber(what Kind) subscriber {
	return func(queue queueID, tag uint64) (subID, error) {
		var sub C.gossip_sub
		status := C.gossip_watch_subscribe_queue(w.c(), C.uint32_t(what), queue.c(),
			C.uint64_t(tag), &sub)
		return subID(sub.id), check(Status(status))
	}
}

func (w watchID) free() {
	C.gossip_watch_free(w.c())
}
