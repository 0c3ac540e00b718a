//go:build cgo

package clustergossip

// Calls of watches: consensus checks and proofs of delivery.

import "strings"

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
	return gossip_watch_held(n, seq, int32(holders.count), bytesOf(ids.String()))
}

// look returns the agreed entry, or ErrTimeout. With next, only an agreement that it has not
// returned yet. With explain, the error says what is missing.
func (w watchID) look(next, explain bool) (entry Entry, err error) {
	var flags uint32
	if next {
		flags = watchNext
	}
	list, err := gossip_watch_wait(w, flags, 0, explain)
	if err == nil {
		entry, _, err = list.first(texts{})
	}
	return entry, err
}

// answer computes the parts of entries for which the library asks.
func (w watchID) answer(part func(Entry) []byte) error {
	asked, err := gossip_watch_asked(w)
	if err != nil {
		return err
	}
	defer asked.free()
	found, err := readEntries(asked.packed, texts{})
	for i, entry := range found {
		gossip_watch_answer(w, asked.object, i, partOf(entry, part))
	}
	return err
}

// subscriber returns the subscriber for these events of the watch.
func (w watchID) subscriber(what Kind) subscriber {
	return func(queue queueID, tag uint64) (subID, error) {
		return gossip_watch_subscribe_queue(w, uint32(what), queue, tag)
	}
}

func (w watchID) free() {
	gossip_watch_free(w)
}
