//go:build cgo

package clustergossip

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"time"
)

// KeyPart names a key whose value must agree, or a part of that value.
type KeyPart struct {
	Key string
	// Field names a field of the value, a protobuf message, by field numbers: "1.3" is field 3 of
	// the message in field 1. Fields agree only if they are equal under every schema; see
	// docs/agreement.md. Empty for the whole value.
	Field string
}

// Agreement states what all members must agree on. Alive and suspected members count,
// this node included; leaving and banned members do not. All that count must have the entry.
type Agreement struct {
	KeyPart
	// Topology stands for the members that are present, instead of a Key. Waiting fails with
	// ErrLimit in clusters with more members than the setting topology_members.
	Topology bool
	// Part computes the part of an entry that must agree, instead of Field; nil prevents agreement.
	// It is called once for each new entry, in a goroutine of the Consensus. A panic is printed to
	// standard error and counts as nil.
	Part func(Entry) []byte
	// Also has further keys that must agree with this one, as {"cluster:topology", "1"}.
	Also []KeyPart
	// MinMembers: there is no agreement between fewer members.
	MinMembers int
	// Tag: only members with this tag count, as "role=web". Empty for all members.
	Tag string
}

// Consensus watches whether all members agree on a value. Make one with [Node.Consensus], and close
// it after use.
//
// The result is what this node sees at one moment. Another member may see another result at the
// same time, and any member may change its value right after. It is no lock and no vote. It costs
// nothing while nothing changes, and ends at once when this node sets another value.
type Consensus struct {
	id watchID
	// Keeps the node reachable.
	node    *Node
	cleanup runtime.Cleanup
}

// TopologyConsensus watches whether all members see the same members as this node. Use Consensus
// and [Agreement.Topology] to count only some members.
func (n *Node) TopologyConsensus() (*Consensus, error) {
	return n.Consensus(Agreement{Topology: true})
}

// Consensus watches whether all members agree on a value, or on a part of it.
//
// It fails with ErrInvalidKey, or with ErrInvalidArgument if a field or tag is malformed.
func (n *Node) Consensus(on Agreement) (*Consensus, error) {
	defer runtime.KeepAlive(n)
	if on.Topology && (on.KeyPart != KeyPart{} || on.Part != nil) {
		return nil, newError(ErrInvalidArgument, "set either Agreement.Key or Topology, not both")
	}
	key := &on.Key
	if on.Topology {
		key = nil
	}
	if on.Part != nil {
		if on.Field != "" {
			return nil, newError(ErrInvalidArgument, "set either Agreement.Field or Part, not both")
		}
		on.Field = "?"
	}
	id, err := gossip_watch_consensus(n.id, key, &on.Field, max(on.MinMembers, 0), &on.Tag)
	if err != nil {
		return nil, err
	}
	c := &Consensus{id: id, node: n}
	c.cleanup = runtime.AddCleanup(c, watchID.free, id)
	for _, also := range on.Also {
		if err := gossip_watch_key(id, unlessEmpty(also.Key), unlessEmpty(also.Field)); err != nil {
			c.Close()
			return nil, err
		}
	}
	if on.Part != nil {
		asked, err := id.waiter(kindAsked)
		if err != nil {
			c.Close()
			return nil, err
		}
		go compute(asked, id, on.Part)
	}
	return c, nil
}

// partOf calls part in a goroutine of its own, so that a panic or Goexit costs only this entry.
func partOf(entry Entry, part func(Entry) []byte) (answer []byte) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer func() {
			if cause := recover(); cause != nil {
				fmt.Fprintf(os.Stderr, "clustergossip: Part has panicked: %v\n%s", cause,
					debug.Stack())
			}
		}()
		answer = part(entry)
	}()
	<-done
	return answer
}

// compute answers the requests for parts until the watch or the node ends. It must not refer to the
// Consensus, so that an unused one is collected.
func compute(asked *waiter, id watchID, part func(Entry) []byte) {
	defer asked.close()
	for end := error(nil); end == nil; {
		if errors.Is(id.answer(part), ErrNoResources) {
			// The library keeps requests until they are answered.
			time.Sleep(memoryPause)
		} else {
			end = asked.next(context.Background())
		}
	}
}

// Entry returns an entry with the agreed value, this node's own if it counts; false if the members
// do not agree at present.
func (c *Consensus) Entry() (entry Entry, agreed bool, err error) {
	defer runtime.KeepAlive(c)
	entry, err = c.id.look(watchBrief)
	if errors.Is(err, ErrTimeout) {
		return Entry{}, false, nil
	}
	return entry, err == nil, err
}

// Wait waits until all members agree, and returns an entry with the agreed value.
//
// If the context ends first, it fails with an error that wraps the context's and names the members
// that disagree or lack the key. It fails at once with ErrLeft, ErrBanned or ErrFailed if the node
// is in that state.
func (c *Consensus) Wait(ctx context.Context) (Entry, error) {
	defer runtime.KeepAlive(c)
	return c.node.wait(ctx, c.id, 0)
}

// WaitNext waits for the next agreement, on another value or again after it was lost: one that no
// call of this Consensus has returned yet. It fails like Wait.
func (c *Consensus) WaitNext(ctx context.Context) (Entry, error) {
	defer runtime.KeepAlive(c)
	return c.node.wait(ctx, c.id, watchNext)
}

// Subscribe subscribes to changes of the agreement, of KindConsensus. [Change.Consensus] says what
// has happened. A slow reader gets the latest one. The subscription ends when c is closed.
func (c *Consensus) Subscribe() (*Subscription, error) {
	subscription, err := c.node.subscribe(func(queue queueID) error {
		_, err := gossip_watch_subscribe_queue(c.id, uint32(KindConsensus), queue, 0)
		return err
	})
	if err == nil {
		subscription.consensus = c
	}
	return subscription, err
}

// Close ends the watch and its subscriptions. Waiting calls fail with ErrClosed. Close always
// returns nil.
func (c *Consensus) Close() error {
	c.cleanup.Stop()
	c.id.free()
	return nil
}

// Consensus says what has happened to the agreement if Kind is KindConsensus, otherwise 0. Entry
// has the agreed value, unless agreement was lost.
func (c *Change) Consensus() ConsensusChange {
	if c.Kind != KindConsensus {
		return 0
	}
	return ConsensusChange(c.Code)
}

// Holders are the members that must hold an entry; the zero value stands for all.
type Holders struct {
	count   int32
	members []string
	named   bool
}

// HeldByAll stands for all members that are present when the wait ends, and at least
// [HeldByMajority].
func HeldByAll() Holders { return Holders{} }

// HeldByMajority stands for more than half of the present members, and a member on more than half
// of the hosts, including silent hosts. Only one side of a partition can have that.
func HeldByMajority() Holders { return Holders{count: heldMajority} }

// HeldByPresent stands for all members that are present when the wait ends, however few.
func HeldByPresent() Holders { return Holders{count: heldPresent} }

// HeldBy stands for this number of members, this node included.
func HeldBy(members int32) Holders {
	if members < 1 {
		// The library refuses it with a message that names the number.
		return Holders{count: min(members, heldPresent) - 1}
	}
	return Holders{count: members}
}

// HeldByMembers stands for the members with these ids.
func HeldByMembers(ids ...string) Holders { return Holders{members: ids, named: true} }

// WaitHeld waits until members are proven to hold the entry that [Node.Set] has written with the
// sequence number seq, or a newer version of it. seq may also come from [Node.DeleteSeq],
// [Node.Append], [Node.DeleteJournalSeq], [Node.Share] or [Node.Unshare].
//
// If the context ends first, it fails with an error that wraps the context's and names members that
// are not proven to hold it. It fails with ErrNotFound if a member of [HeldByMembers] is unknown,
// banned or has left, and with ErrLimit if too many members refuse the entry.
func (n *Node) WaitHeld(ctx context.Context, seq uint64, holders Holders) error {
	defer runtime.KeepAlive(n)
	id, err := n.id.watchHeld(seq, holders)
	if err != nil {
		return n.withReason(err)
	}
	defer id.free()
	_, err = n.wait(ctx, id, 0)
	return err
}

// SetAndWait sets an entry and waits until members hold it: [Node.Set], then [Node.WaitHeld]. The
// entry is set also if the wait fails.
func (n *Node) SetAndWait(ctx context.Context, key string, value Value, holders Holders) (
	uint64, error) {
	seq, err := n.Set(key, value)
	if err != nil {
		return 0, n.withReason(err)
	}
	if err := n.WaitHeld(ctx, seq, holders); err != nil {
		return seq, fmt.Errorf("the entry is set: %w", err)
	}
	return seq, nil
}
