//go:build cgo

package clustergossip

import "runtime"

// Append appends an entry to a journal of this node, and returns its position. A journal is a list
// under a key, to which its member only appends.
//
// Members keep the newest keep entries, up to 65,536; 0 stands for 1,000. Each of them counts as a
// key of this node. A journal and an entry under the same key do not affect each other. Append
// fails like Set.
func (n *Node) Append(key string, value Value, keep int) (uint64, error) {
	defer runtime.KeepAlive(n)
	return n.id.append(key, value, keep)
}

// ReadJournal returns up to max entries of a member's journal, oldest first, behind the position
// after: the Seq of an entry, or 0 for the beginning.
func (n *Node) ReadJournal(member, key string, after uint64, max int) ([]Entry, error) {
	defer runtime.KeepAlive(n)
	list, err := gossip_journal_get(n.id, member, key, after, max)
	if err != nil {
		return nil, err
	}
	return list.all(texts{member: member, key: key})
}

// DeleteJournal deletes a journal of this node with all its entries. It fails with ErrNotFound if
// there is none.
func (n *Node) DeleteJournal(key string) error {
	_, err := n.DeleteJournalSeq(key)
	return err
}

// DeleteJournalSeq is [Node.DeleteJournal] that returns a sequence number for [Node.WaitHeld].
func (n *Node) DeleteJournalSeq(key string) (uint64, error) {
	defer runtime.KeepAlive(n)
	return gossip_journal_delete_seq(n.id, key)
}

// Follow subscribes to the entries of a journal of all members: the existing ones, then a
// KindInitialDone, then new ones. Each comes once, in order, as a change of KindAppended.
//
// after has the positions at which to continue, by member id: the Seq of the last entry that you
// have handled. Keep them to continue after a restart, also at another node. Entry.Gap shows where
// entries were lost.
func (n *Node) Follow(key string, after map[string]uint64) (*Subscription, error) {
	return n.Subscribe(Filter{Kinds: KindAppended, Key: key, Initial: true, After: after})
}
