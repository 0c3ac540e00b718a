package protoactor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/cluster"

	clustergossip "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

const (
	// Key of the entry that has a member's announcement. Tags are too small for many kinds.
	memberKey = "protoactor:member"
	// Maximum time that a start waits for the other members. The first member may have no peer.
	syncTimeout = 10 * time.Second
	// Interval between checks whether the actor system has stopped, for which it has no event.
	stopInterval = 200 * time.Millisecond
)

// announcement has the address and the kinds of a member's actors. C# writes the same JSON.
type announcement struct {
	Host  string   `json:"host"`
	Port  int32    `json:"port"`
	Kinds []string `json:"kinds"`
}

// Provider keeps the member list of a Proto.Actor cluster, without a server. Pass it to
// cluster.Configure. It serves one actor system, once.
type Provider struct {
	// Behind an opaque pointer, because fmt would print the keys in an unexported field.
	options atomic.Pointer[clustergossip.Options]
	node    atomic.Pointer[clustergossip.Node]
	stopped atomic.Bool
}

var _ cluster.ClusterProvider = (*Provider)(nil)

// NewProvider returns a provider that opens a node with these options when the cluster starts.
// Bind and Seeds are addresses of nodes, not those of Proto.Actor's remote.
//
// The provider sets ID and Observer. Cluster defaults to the name of the Proto.Actor cluster.
func NewProvider(options clustergossip.Options) *Provider {
	p := &Provider{}
	p.options.Store(&options)
	return p
}

// Node returns the provider's node, for its address, metrics and entries; nil before the start.
// The provider closes the node.
func (p *Provider) Node() *clustergossip.Node {
	return p.node.Load()
}

// StartMember joins the cluster. It waits up to 10 s for the other members, so that a newcomer
// does not activate their actors. It fails like [clustergossip.Open].
func (p *Provider) StartMember(c *cluster.Cluster) error {
	return p.start(c, false)
}

// StartClient is like StartMember, but the node is an observer: no member lists it. It needs seeds.
func (p *Provider) StartClient(c *cluster.Cluster) error {
	return p.start(c, true)
}

// Shutdown closes the node. If graceful, the node leaves first; otherwise the others see a crash.
func (p *Provider) Shutdown(graceful bool) error {
	p.stopped.Store(true)
	switch node := p.Node(); {
	case node == nil:
		return nil
	case graceful:
		return node.Close()
	default:
		return node.Kill()
	}
}

func (p *Provider) start(c *cluster.Cluster, isClient bool) error {
	options := *cmp.Or(p.options.Load(), &clustergossip.Options{})
	options.ID, options.Observer = c.ActorSystem.ID, isClient
	options.Cluster = cmp.Or(options.Cluster, c.Config.Name)
	if p.Node() != nil || p.stopped.Load() {
		return errors.New("protoactor: a provider starts only once")
	}
	node, err := clustergossip.Open(options)
	if err != nil {
		return err
	}
	p.node.Store(node)
	if err := p.join(c, isClient); err != nil {
		return errors.Join(err, p.Shutdown(true))
	}
	return nil
}

func (p *Provider) join(c *cluster.Cluster, isClient bool) error {
	node := p.Node()
	if err := node.LogTo(context.Background(), c.Logger()); err != nil {
		return err
	}
	if !isClient {
		if err := announce(node, c); err != nil {
			return fmt.Errorf("protoactor: cannot announce the member: %w", err)
		}
	}
	// Not KindTopology, because it comes only after a second without changes.
	changes, err := node.Subscribe(clustergossip.Filter{
		Kinds: clustergossip.KindMembers | clustergossip.KindEntryChanged, Key: memberKey})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), syncTimeout)
	defer cancel()
	if err := node.WaitSynced(ctx); errors.Is(err, context.DeadlineExceeded) {
		c.Logger().Warn("Starting before all members are known", "error", err)
	} else if err != nil {
		return err
	}
	members, err := p.update(c, nil)
	if err != nil {
		return err
	}
	go p.follow(c, changes, members)
	return nil
}

func announce(node *clustergossip.Node, c *cluster.Cluster) error {
	host, port, err := c.ActorSystem.GetHostPort()
	if err != nil {
		return err
	}
	value, err := clustergossip.JSONOf(announcement{host, int32(port), c.GetClusterKinds()})
	if err != nil {
		return err
	}
	_, err = node.Set(memberKey, value)
	return err
}

// follow updates the member list until the provider, the node or the actor system ends.
func (p *Provider) follow(
	c *cluster.Cluster, changes *clustergossip.Subscription, members cluster.Members) {
	defer changes.Close()
	for !c.ActorSystem.IsStopped() {
		ctx, cancel := context.WithTimeout(context.Background(), stopInterval)
		_, err := changes.Take(ctx)
		cancel()
		if err == nil {
			members, err = p.update(c, members)
		}
		if p.stopped.Load() {
			return
		}
		if err != nil && !errors.Is(err, context.DeadlineExceeded) {
			c.Logger().Error("Leaving, because the member list cannot be updated", "error", err)
			break
		}
	}
	// Cluster.Shutdown(false) does not call its provider, so the member would stay in all lists.
	if err := p.Shutdown(true); err != nil {
		c.Logger().Error("Cannot close the node", "error", err)
	}
}

// update passes the present members to Proto.Actor and returns them. A former member stays while
// its node is present, whatever happens to its entry, because Proto.Actor blocks a missing member.
func (p *Provider) update(c *cluster.Cluster, former cluster.Members) (cluster.Members, error) {
	topology, err := p.Node().Topology()
	if err != nil {
		return nil, err
	}
	entries, err := p.Node().Get(memberKey)
	if err != nil {
		return nil, err
	}
	known := cluster.MembersToMap(former)
	var members cluster.Members
	for _, present := range topology.Members {
		if member := known[present.ID]; member != nil {
			members = append(members, member)
		} else if member := announced(entries[present.ID]); member != nil {
			members = append(members, member)
		}
	}
	// A node that leaves is missing from its own topology.
	if !p.stopped.Load() {
		c.MemberList.UpdateClusterTopology(members)
	}
	return members, nil
}

// announced returns the member that an entry announces; nil for nodes without actors.
func announced(entry clustergossip.Entry) *cluster.Member {
	var found announcement
	value, isJSON := entry.Value.(clustergossip.JSON)
	if !isJSON || value.Into(&found) != nil || found.Host == "" {
		return nil
	}
	return &cluster.Member{Id: entry.Member, Host: found.Host, Port: found.Port, Kinds: found.Kinds}
}
