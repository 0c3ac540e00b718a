//go:build cgo

package clustergossip

import (
	"context"
	"errors"
	"runtime"
)

// Topology is the set of present members, as a node saw it at one time.
type Topology struct {
	// Version grows with each change of the set, at this node. Other nodes count differently.
	Version uint64
	// Hash has 16 hex digits, the same at every member that sees the same members.
	Hash string
	// Members are the present members, this node included, ordered by id.
	Members []Member
	// Joined are the members that have come since the last change of KindTopology; at first, since
	// the subscription began. Empty for [Node.Topology].
	Joined []Member
	// Left are the members that are no longer present since then: dead, left, banned or restarted.
	Left []Member
	// Banned are the banned members that the node knows.
	Banned []Member
}

// Member returns the present member with this id.
func (t *Topology) Member(id string) (member Member, found bool) {
	for _, member := range t.Members {
		if member.ID == id {
			return member, true
		}
	}
	return Member{}, false
}

// Tagged returns the present members with this tag.
func (t *Topology) Tagged(name, value string) []Member {
	var members []Member
	for _, member := range t.Members {
		if tag, found := member.Tags[name]; found && tag == value {
			members = append(members, member)
		}
	}
	return members
}

// Topology returns the new topology if Kind is KindTopology, otherwise nil. This change comes when
// the set of present members has stayed the same for a second.
func (c *Change) Topology() *Topology {
	return c.topology
}

// readTopology decodes the record of a topology. The kind of each member says what has happened to
// it.
func readTopology(r *record) (t *Topology, err error) {
	t = &Topology{Version: r.seq(), Hash: string(r.text)}
	for list := r.value; len(list) > 0; {
		var each record
		var member Member
		if list, err = each.read(list); err == nil {
			err = each.toMember(&member, &texts{})
		}
		if err != nil {
			return nil, err
		}
		switch Kind(each.kind()) {
		case KindMemberLeft:
			t.Left = append(t.Left, member)
		case KindMemberBanned:
			t.Banned = append(t.Banned, member)
		case KindMemberJoined:
			t.Joined = append(t.Joined, member)
			t.Members = append(t.Members, member)
		default:
			t.Members = append(t.Members, member)
		}
	}
	return t, nil
}

// Topology reads the present members as one set. It is never older than a change of KindTopology
// that you have received.
func (n *Node) Topology() (*Topology, error) {
	defer runtime.KeepAlive(n)
	return gossip_topology_get(n.id)
}

// WaitTopology waits until the present members differ from those of the topology. It fails like
// [Node.WaitForMembers].
func (n *Node) WaitTopology(ctx context.Context, topology *Topology) error {
	if topology == nil {
		return nilArgument("topology")
	}
	return n.await(ctx, waitTopology, topology.Version)
}

// TopologyContext returns a context for work that is only right for the members of the topology. It
// is done when they have changed, when the parent is done, or when the node ends. Call cancel after
// the work.
//
// If the members have not changed, context.Cause returns the error of [Node.WaitTopology]: for
// example ErrClosed, or ErrInvalidArgument for a nil topology.
func (n *Node) TopologyContext(parent context.Context, topology *Topology) (
	ctx context.Context, cancel context.CancelFunc) {
	ctx, end := context.WithCancelCause(parent)
	// No work may begin with an outdated topology, so the first look is not left to the goroutine.
	if topology == nil {
		end(nilArgument("topology"))
	} else if err := gossip_wait_topology(n.id, topology.Version, 0); !errors.Is(err, ErrTimeout) {
		end(n.withReason(err))
	} else {
		// A copy, because the caller may change the topology.
		version := topology.Version
		go func() { end(n.await(ctx, waitTopology, version)) }()
	}
	return ctx, func() { end(nil) }
}
