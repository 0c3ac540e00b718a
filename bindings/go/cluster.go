//go:build cgo

package clustergossip

import (
	"runtime"
	"time"
)

const (
	heartbeatKey     = "cluster:heartbeat"
	heartbeatTypeURL = "type.googleapis.com/cluster.MemberHeartbeat"
)

// Ban is a ban in force. Several members can ban the same member; each has its own Ban.
type Ban struct {
	// Member is the id of the banned member.
	Member string `json:"id"`
	// By is the id of the member that set the ban, or "cluster:heartbeat" for a missing heartbeat.
	By string `json:"by"`
	// Reason is why the ban was set; empty if its author gave none.
	Reason string `json:"reason"`
	// Left is the time until the ban ends; 0 if it has no duration.
	Left time.Duration `json:"left"`
}

// BanOptions are the options of [Node.BanWith].
type BanOptions struct {
	// Reason is a text that all members can read: at most 255 bytes without control characters.
	Reason string
	// Duration ends the ban after this time, also if its author is gone by then; 0 for no limit.
	Duration time.Duration
}

// Ban bans a member id from the cluster, until a member lifts the ban.
//
// The ban applies to all lives of the id, at every member that learns of it, and outlives the
// member that set it. The banned member's entries are hidden ([Departed] shows them), and its Set
// fails with ErrBanned. A ban stops faulty members, not hostile ones, because every member can lift
// it. It replaces this node's earlier ban of the id.
//
// It fails with ErrInvalidArgument (no member id, or this node's own), ErrLimit, ErrLeft or
// ErrFailed.
func (n *Node) Ban(member string) error {
	return n.BanWith(member, BanOptions{})
}

// BanWith is [Node.Ban] with a reason or a duration.
func (n *Node) BanWith(member string, options BanOptions) error {
	defer runtime.KeepAlive(n)
	return gossip_ban_with(n.id, member, options.Reason, options.Duration)
}

// Unban lifts all bans of a member id, whichever member set them. It does nothing if the id is not
// banned.
func (n *Node) Unban(member string) error {
	defer runtime.KeepAlive(n)
	return gossip_unban(n.id, member)
}

// Bans returns the bans in force, as this node knows them, ordered by Member and By.
func (n *Node) Bans() ([]Ban, error) {
	defer runtime.KeepAlive(n)
	rows, err := gossip_bans_get(n.id)
	if err != nil {
		return nil, err
	}
	bans := make([]Ban, len(rows))
	for i, row := range rows {
		bans[i] = Ban{
			Member: row.texts[0], By: row.texts[1], Reason: row.texts[2],
			Left: milliseconds(row.number),
		}
	}
	return bans, nil
}

// Forget removes a member that is dead or has left, with its entries, before departed_grace (a
// setting) is over. It affects only this node, and the member can return. It does nothing for an
// unknown id, and fails with ErrInvalidArgument if the member is present.
func (n *Node) Forget(member string) error {
	defer runtime.KeepAlive(n)
	return gossip_forget(n.id, member)
}

// SetStatistic sets one of this host's statistics. All members can read them with
// [Node.Heartbeats]. Changes are published at most once in each heartbeat_interval (a setting).
//
// A name has 1 to 255 bytes, otherwise it fails with ErrInvalidArgument. It fails with ErrLimit for
// more than 1,024 names.
func (n *Node) SetStatistic(name string, value int64) error {
	defer runtime.KeepAlive(n)
	return gossip_statistic_set(n.id, name, value)
}

// DeleteStatistic deletes one of this host's statistics. It does nothing if there is none with this
// name.
func (n *Node) DeleteStatistic(name string) error {
	defer runtime.KeepAlive(n)
	return gossip_statistic_delete(n.id, name)
}

// Heartbeats returns the statistics of all members that publish any, by member id and name. Members
// publish them under the key "cluster:heartbeat", as Proto.Actor's message MemberHeartbeat. Values
// that are no such message are left out, so that one faulty member does not hide the others.
func (n *Node) Heartbeats(options ...ReadOption) (map[string]map[string]int64, error) {
	entries, err := n.Get(heartbeatKey, options...)
	if err != nil {
		return nil, err
	}
	found := make(map[string]map[string]int64, len(entries))
	for member, entry := range entries {
		if entry.TypeURL != heartbeatTypeURL {
			continue
		}
		if statistics, err := numbers[int64](gossip_statistics_read(entry.Raw)); err == nil {
			found[member] = statistics
		}
	}
	return found, nil
}
