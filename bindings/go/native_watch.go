//go:build cgo

package clustergossip

// Calls of watches: conditions of the node, consensus checks and proofs of delivery.

import "strings"

func (n nodeID) watchHeld(seq uint64, holders Holders) (watchID, error) {
	if holders.named && len(holders.members) == 0 {
		return 0, newError(ErrInvalidArgument, "HeldByMembers needs at least one member id")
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

// look returns the agreed entry, if the watch has one, or ErrTimeout for "not yet".
func (w watchID) look(flags uint32) (entry Entry, err error) {
	list, err := gossip_watch_wait(w, flags, 0)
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

// waiter returns a waiter for these events of the watch. The caller must close it.
func (w watchID) waiter(kinds uint32) (*waiter, error) {
	events, err := addWaiter()
	if err != nil {
		return nil, err
	}
	events.sub, err = gossip_watch_subscribe_queue(w, kinds, events.queue, events.tag)
	if err != nil {
		events.close()
		return nil, err
	}
	return events, nil
}

func (w watchID) free() {
	gossip_watch_free(w)
}
