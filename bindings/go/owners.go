//go:build cgo

package clustergossip

import (
	"cmp"
	"fmt"
	"runtime"
)

// OwnerOption is an option of [Node.Owners]: [Replicas], [Tagged] or [OverZones].
type OwnerOption struct {
	count   int
	counted bool
	tag     string
	flags   uint32
}

// Replicas asks for this number of owners instead of one. There are fewer if there are fewer
// members.
func Replicas(count int) OwnerOption {
	return OwnerOption{count: count, counted: true}
}

// Tagged lets only members with this tag own keys, as "role=cache". Empty for all members.
func Tagged(tag string) OwnerOption {
	return OwnerOption{tag: tag}
}

// OverZones spreads the owners over zones: none gets a second one before each has one.
func OverZones() OwnerOption {
	return OwnerOption{flags: ownersZones}
}

func ownerChoice(options []OwnerOption) (OwnerOption, error) {
	all := OwnerOption{count: 1}
	for _, option := range options {
		if option.counted {
			all.count = option.count
		}
		if option.tag != "" && all.tag != "" && option.tag != all.tag {
			return all, newError(ErrInvalidArgument, fmt.Sprintf(
				"only one tag is allowed, got %q and %q", all.tag, option.tag))
		}
		all.tag, all.flags = cmp.Or(option.tag, all.tag), all.flags|option.flags
	}
	return all, nil
}

// Owners returns the members that a key belongs to, the first owner first. The key may have any
// bytes. Nodes that see the same members get the same answer, in each language. While their views
// differ, a key may have two owners or none.
//
// It fails with ErrNotReady while the node is not synced or knows fewer owners than the setting
// owners_min, and with ErrInvalidArgument for a wrong option.
func (n *Node) Owners(key string, options ...OwnerOption) ([]Member, error) {
	defer runtime.KeepAlive(n)
	o, err := ownerChoice(options)
	if err != nil {
		return nil, err
	}
	return gossip_owners(n.id, bytesOf(key), o.count, unlessEmpty(o.tag), o.flags)
}

// Owns reports whether this node is among the [Node.Owners] of a key. It makes no list.
func (n *Node) Owns(key string, options ...OwnerOption) (bool, error) {
	place, err := n.OwnerPlace(key, options...)
	return place > 0, err
}

// OwnerPlace returns this node's place among the [Node.Owners] of a key, from 1; 0 if it is none.
func (n *Node) OwnerPlace(key string, options ...OwnerOption) (int, error) {
	defer runtime.KeepAlive(n)
	o, err := ownerChoice(options)
	if err != nil {
		return 0, err
	}
	return gossip_owns(n.id, bytesOf(key), o.count, unlessEmpty(o.tag), o.flags)
}

// OwnersChanges subscribes to changes of KindOwners. One comes as soon as the node is synced, and
// then whenever the owners among the members with this tag may have changed. The tag is that of
// [Tagged]. A slow reader gets only the latest change.
func (n *Node) OwnersChanges(tag string) (*Subscription, error) {
	defer runtime.KeepAlive(n)
	return n.subscribe(func(queue queueID) error {
		_, err := gossip_owners_queue(n.id, unlessEmpty(tag), queue, 0)
		return err
	})
}
