package protoactor

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/cluster"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	clustergossip "github.com/cluster-gossip/cluster-gossip/bindings/go"
	"github.com/cluster-gossip/cluster-gossip/bindings/go/pb"
)

// Gossiper reads and writes the state of a cluster, like Proto.Actor's cluster.Gossiper. Its
// methods never wait for the network. Use one Gossiper for a node, because changes of the same map
// through two of them may overwrite each other.
type Gossiper struct {
	node *clustergossip.Node
	// Held while a map is read, changed and set.
	changing sync.Mutex
}

// NewGossiper wraps an open node. Close the node yourself.
func NewGossiper(node *clustergossip.Node) *Gossiper {
	return &Gossiper{node: node}
}

// The library's key for what Proto.Actor has under cluster.HeartbeatKey.
const heartbeatKey = "cluster:heartbeat"

// GetState returns the values of all present members under a key, by member id.
//
// Under cluster.HeartbeatKey and "cluster:heartbeat" it lists every present member, as Proto.Actor
// does. A member without a value has a cluster.MemberHeartbeat with its statistics, or else an
// empty one with the sequence number 0.
func (g *Gossiper) GetState(key string) (map[string]*cluster.GossipKeyValue, error) {
	entries, err := g.node.Get(key)
	if err == nil && (key == cluster.HeartbeatKey || key == heartbeatKey) {
		err = g.addHeartbeats(entries)
	}
	if err != nil {
		return nil, err
	}
	state := make(map[string]*cluster.GossipKeyValue, len(entries))
	for member, entry := range entries {
		state[member] = &cluster.GossipKeyValue{
			SequenceNumber:                 int64(entry.Seq),
			Value:                          anyOf(entry),
			LocalTimestampUnixMilliseconds: time.Now().Add(-entry.Age).UnixMilli(),
		}
	}
	return state, nil
}

// addHeartbeats adds a heartbeat for each present member that has no entry.
func (g *Gossiper) addHeartbeats(entries map[string]clustergossip.Entry) error {
	members, err := g.node.Members()
	if err != nil {
		return err
	}
	published, err := g.node.Get(heartbeatKey)
	if err != nil {
		return err
	}
	empty, err := anypb.New(&cluster.MemberHeartbeat{ActorStatistics: &cluster.ActorStatistics{}})
	if err != nil {
		return err
	}
	for _, member := range members {
		if _, found := entries[member.ID]; found {
			continue
		}
		entry, found := published[member.ID]
		if !found {
			entry = clustergossip.Entry{TypeURL: empty.TypeUrl, Raw: empty.Value}
		}
		entries[member.ID] = entry
	}
	return nil
}

func anyOf(entry clustergossip.Entry) *anypb.Any {
	return &anypb.Any{TypeUrl: entry.TypeURL, Value: entry.Raw}
}

// SetState sets one of the node's entries to a message, and logs an error. Keys that begin with
// "cluster:" are refused.
func (g *Gossiper) SetState(key string, value proto.Message) {
	logged(key, g.SetStateRequest(key, value))
}

func logged(key string, err error) {
	if err != nil {
		slog.Error("clustergossip: cannot set the state", "key", key, "error", err)
	}
}

// SetStateRequest is SetState with an error.
func (g *Gossiper) SetStateRequest(key string, value proto.Message) error {
	_, err := pb.Set(g.node, key, value)
	return err
}

// SetMapState sets one item of the node's own map under a key, a cluster.GossipMap, and logs an
// error.
func (g *Gossiper) SetMapState(key, mapKey string, value proto.Message) {
	item := new(anypb.Any)
	err := anypb.MarshalFrom(item, value, proto.MarshalOptions{Deterministic: true})
	if err == nil {
		err = g.change(key, func(items map[string]*anypb.Any) { items[mapKey] = item })
	}
	logged(key, err)
}

// RemoveMapState removes an item of the node's own map under a key, and logs an error.
func (g *Gossiper) RemoveMapState(key, mapKey string) {
	logged(key, g.change(key, func(items map[string]*anypb.Any) { delete(items, mapKey) }))
}

// GetMapState returns an item of the node's own map under a key, or nil.
func (g *Gossiper) GetMapState(key, mapKey string) *anypb.Any {
	items, err := g.items(key)
	logged(key, err)
	return items[mapKey]
}

// GetMapKeys returns the sorted keys of the node's own map under a key.
func (g *Gossiper) GetMapKeys(key string) []string {
	items, err := g.items(key)
	logged(key, err)
	return slices.Sorted(maps.Keys(items))
}

// items returns the node's own map. An entry of another type is an error, so that a change does not
// overwrite it.
func (g *Gossiper) items(key string) (map[string]*anypb.Any, error) {
	found, _, err := pb.GetOwn[*cluster.GossipMap](g.node, key)
	return found.GetItems(), err
}

func (g *Gossiper) change(key string, apply func(map[string]*anypb.Any)) error {
	g.changing.Lock()
	defer g.changing.Unlock()
	items, err := g.items(key)
	if err != nil {
		return err
	}
	if items == nil {
		items = map[string]*anypb.Any{}
	}
	apply(items)
	return g.SetStateRequest(key, &cluster.GossipMap{Items: items})
}

// RegisterConsensusCheck watches whether all members have the same value under a key. getValue
// reads a number or a text from a member's message; nil prevents consensus, and so does a member
// without the key. The watch ends when the result is collected. An error is logged; there is no
// consensus then.
func (g *Gossiper) RegisterConsensusCheck(
	key string, getValue func(*anypb.Any) interface{}) cluster.ConsensusHandler {
	consensus, err := g.node.Consensus(clustergossip.Agreement{
		KeyPart: clustergossip.KeyPart{Key: key},
		Part: func(entry clustergossip.Entry) []byte {
			value := getValue(anyOf(entry))
			if value == nil {
				return nil
			}
			// Not nil for an empty text, because nil stands for no value.
			return fmt.Append([]byte{}, value)
		},
	})
	if err != nil {
		slog.Error("clustergossip: cannot watch for consensus", "key", key, "error", err)
	}
	return &handler{strconv.FormatUint(handlers.Add(1), 10), consensus, getValue}
}

// Number of handlers so far.
var handlers atomic.Uint64

type handler struct {
	id string
	// Nil after an error.
	consensus *clustergossip.Consensus
	getValue  func(*anypb.Any) interface{}
}

// GetID returns the handler's id, which is unique in this process.
func (h *handler) GetID() string { return h.id }

// TryGetConsensus returns the value on which all members agree now, and whether they do. It does
// not wait.
func (h *handler) TryGetConsensus(context.Context) (interface{}, bool) {
	if h.consensus == nil {
		return nil, false
	}
	entry, agreed, err := h.consensus.Entry()
	if err != nil || !agreed {
		return nil, false
	}
	return h.getValue(anyOf(entry)), true
}
