//go:build cgo

package clustergossip

import "time"

// Entry is an entry of a member, as of the time it was read.
type Entry struct {
	// Member is the id of the owner, the member that writes the entry.
	Member string
	Key    string
	// Value is nil if the entry was deleted, except in the changes of a view.
	Value Value
	// TypeURL is empty for Bytes.
	TypeURL string
	// Raw is the value as members send it: for a Text, Bool, Int or Float its protobuf encoding. It
	// shares memory with a Value of type Bytes, JSON or Message.
	Raw []byte
	// Seq is the sequence number. It restarts in each life of the owner, and also counts the
	// library's own entries. For an entry of a journal it is the position.
	Seq        uint64
	Generation uint64
	// Age is the time between the arrival of the entry at this node (or its set) and the read, in
	// whole milliseconds.
	Age          time.Duration
	MemberStatus MemberStatus
	// Gap is true if entries before this one are missing, because they have left their journal
	// or never arrived. For a listener, a gap is a separate change without a Value.
	Gap bool
}

// Member is a member of the cluster, as this node saw it when it was read.
type Member struct {
	ID         string
	Generation uint64
	// Address is the address at which other members reach the member, as "10.0.0.7:4711" or
	// "[::1]:4711".
	Address string
	Status  MemberStatus
	// IsSelf is true for the node from which the member was read.
	IsSelf bool
	// StatusAge is the time for which this node has seen the member with its status.
	StatusAge time.Duration
	// RTT is the smoothed round-trip time to the member; negative if none was measured.
	RTT  time.Duration
	Tags map[string]string
	// Name is the member's name for people, as "db1/4242" (setting name). It is not unique, and may
	// be empty.
	Name string
}

// Change is a change that a subscription delivers. Kind determines which fields are set.
type Change struct {
	Kind Kind
	// Entry is the entry that has changed. Changes of members set only Member, MemberStatus,
	// Generation and Age (time since the status changed). In log lines and warnings, Key is the
	// part of the library that writes them.
	Entry
	// Conflated is the number of changes that this one stands for, at least 1. Changes of one key
	// that were not taken in time become one change with the latest value.
	Conflated uint64
	// Code is a Status in warnings, a NodeState in KindNodeState, the library's level in log lines,
	// and the number of members in KindTopology.
	Code int32
	// Text is the text of a log line, a warning, a changed node state or a refused entry, and the
	// hash in KindTopology.
	Text string
	// Info is the member in changes of members, otherwise nil.
	Info *Member

	topology *Topology
}

// State returns the node's new state if Kind is KindNodeState, otherwise 0.
func (c *Change) State() NodeState {
	if c.Kind != KindNodeState {
		return 0
	}
	return NodeState(c.Code)
}

// View returns what happened to the entry in a view's changes of entries, otherwise 0.
func (c *Change) View() ViewChange {
	if c.Kind != KindEntryChanged && c.Kind != KindEntryDeleted {
		return 0
	}
	return ViewChange(c.Code)
}
