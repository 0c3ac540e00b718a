//go:build cgo

package clustergossip

import (
	"context"
	"runtime"
)

// Roster has the members that stay after a partition, as a node saw them at one time. The setting
// roster_key turns it on.
type Roster struct {
	// Version grows with each change at this node, from 1. Other nodes count differently.
	Version uint64
	// Entries has the entry under roster_key of each member, ordered by member id.
	Entries []Entry
}

// NextRoster waits until the roster has another version than after, and returns it. With 0, it
// waits until this node is admitted.
//
// It fails with ErrExcluded if this node must stop the work that needs the roster, with
// ErrBadSetting if it has no roster_key, and like [Node.WaitForMembers].
func (n *Node) NextRoster(ctx context.Context, after uint64) (Roster, error) {
	defer runtime.KeepAlive(n)
	if err := n.await(ctx, waitRoster, after); err != nil {
		return Roster{}, err
	}
	version, list, err := gossip_roster(n.id)
	if err != nil {
		return Roster{}, err
	}
	entries, err := list.all(texts{})
	return Roster{Version: version, Entries: entries}, err
}
