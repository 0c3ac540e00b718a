//go:build cgo

// Package gossiptest runs a cluster of real nodes inside a test, and partitions and heals it. It
// uses loopback and needs no privileges.
//
//	cluster := gossiptest.Start(t, 3, nil)
//	cluster.Partition(cluster.Nodes()[:2])
//	cluster.WaitConverged()
package gossiptest

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

const (
	defaultTimeout = time.Minute
	pollInterval   = 10 * time.Millisecond
	// More seeds add nothing on loopback, and the setting has a limit.
	maxSeeds = 8
)

// Cluster is a set of nodes in this process. Its methods end the test with Fatal when they fail, so
// call them from the test's goroutine.
type Cluster struct {
	// Timeout limits each wait. Start sets it to one minute.
	Timeout time.Duration

	t       testing.TB
	config  cg.Config
	members []*member
}

type member struct {
	node *cg.Node
	// Remembered, because a closed node has no address, and must stay behind the partition.
	address    string
	side       int
	isObserver bool
}

// Start opens size nodes and waits until they all see each other. They are closed when the test
// ends.
//
// The nodes have the ids node-0, node-1 and so on, free ports, the profile "local" and a unique
// cluster name. config, which may be nil, applies to every node and overrides these defaults.
func Start(t testing.TB, size int, config cg.Config) *Cluster {
	t.Helper()
	if size < 0 {
		t.Fatalf("gossiptest: size must be 0 or more, got %d", size)
	}
	c := &Cluster{Timeout: defaultTimeout, t: t}
	c.config = cg.Config{"cluster": "test-" + rand.Text(), "bind": "127.0.0.1:0", "profile": "local"}
	maps.Copy(c.config, config)
	for range size {
		c.open(0, nil)
	}
	c.WaitConverged()
	return c
}

// Nodes returns all nodes in start order, closed ones included.
func (c *Cluster) Nodes() []*cg.Node {
	nodes := make([]*cg.Node, len(c.members))
	for i, m := range c.members {
		nodes[i] = m.node
	}
	return nodes
}

// Add opens another node and waits until the cluster has converged. config may be nil. During a
// partition, the node starts in the first group.
func (c *Cluster) Add(config cg.Config) *cg.Node {
	c.t.Helper()
	node := c.open(0, config)
	c.WaitConverged()
	return node
}

// AddBeside is like [Cluster.Add], but starts the node on the same side of the partition as peer.
func (c *Cluster) AddBeside(peer *cg.Node, config cg.Config) *cg.Node {
	c.t.Helper()
	node := c.open(c.find(peer).side, config)
	c.WaitConverged()
	return node
}

// Partition drops all traffic between the groups. Nodes in no group form one more group. It
// replaces any earlier partition, and returns before the nodes have noticed: see
// [Cluster.WaitConverged].
func (c *Cluster) Partition(groups ...[]*cg.Node) {
	c.t.Helper()
	rest := len(groups)
	for _, m := range c.members {
		m.side = rest
	}
	for side, group := range groups {
		for _, node := range group {
			m := c.find(node)
			if m.side != rest && m.side != side {
				c.t.Fatalf("gossiptest: %s is in two groups; a node can be in only one", node.ID())
			}
			m.side = side
		}
	}
	if !c.isPartitioned() {
		c.t.Fatalf("gossiptest: a partition needs nodes on at least two sides; Heal ends one")
	}
	c.applyCuts()
}

// Heal ends the partition. It returns before the nodes have noticed: see [Cluster.WaitConverged].
func (c *Cluster) Heal() {
	c.t.Helper()
	for _, m := range c.members {
		m.side = 0
	}
	c.applyCuts()
}

// WaitConverged waits until each running node is synced and lists exactly the members on its side.
// This covers membership only. Use [Cluster.WaitUntil] for values, leaders and the roster.
func (c *Cluster) WaitConverged() {
	c.t.Helper()
	c.WaitUntil("membership has converged", func() bool { return c.disagreement() == "" })
}

// WaitUntil calls condition until it returns true. After Timeout it fails the test with a message
// that includes what.
func (c *Cluster) WaitUntil(what string, condition func() bool) {
	c.t.Helper()
	deadline := time.Now().Add(c.Timeout)
	for !condition() {
		if time.Now().After(deadline) {
			c.t.Fatalf("gossiptest: timed out after %v waiting until %s\n%s",
				c.Timeout, what, c.disagreement())
		}
		time.Sleep(pollInterval)
	}
}

func (c *Cluster) open(side int, overrides cg.Config) *cg.Node {
	c.t.Helper()
	var seeds []string
	for _, m := range c.listed(side) {
		seeds = append(seeds, m.address)
	}
	config := cg.Config{
		"id":       fmt.Sprintf("node-%d", len(c.members)),
		"seeds":    seeds[:min(len(seeds), maxSeeds)],
		"test_cut": c.cutOf(side),
	}
	maps.Copy(config, c.config)
	maps.Copy(config, overrides)
	node, err := cg.Open(config)
	if err != nil {
		c.t.Fatalf("gossiptest: opening %v: %v", config["id"], err)
	}
	// Kill, because a leave would wait for partitioned peers. The test may have closed the node.
	c.t.Cleanup(func() { _ = node.Kill() })
	observer, err := node.Setting("observer")
	if err != nil {
		c.t.Fatalf("gossiptest: reading the settings of %s: %v", node.ID(), err)
	}
	c.members = append(c.members, &member{node, node.Address(), side, observer == "on"})
	if c.isPartitioned() {
		c.applyCuts()
	}
	return node
}

func (c *Cluster) find(node *cg.Node) *member {
	c.t.Helper()
	at := slices.IndexFunc(c.members, func(m *member) bool { return m.node == node })
	if at < 0 {
		c.t.Fatalf("gossiptest: the node is not part of this cluster")
	}
	return c.members[at]
}

func (c *Cluster) isPartitioned() bool {
	return slices.ContainsFunc(c.members, func(m *member) bool { return m.side != c.members[0].side })
}

func (c *Cluster) cutOf(side int) []string {
	var addresses []string
	for _, m := range c.members {
		if m.side != side {
			addresses = append(addresses, m.address)
		}
	}
	return addresses
}

func (c *Cluster) applyCuts() {
	c.t.Helper()
	for _, m := range c.members {
		err := m.node.Reconfigure(cg.Config{"test_cut": c.cutOf(m.side)})
		if err != nil && m.isRunning() {
			c.t.Fatalf("gossiptest: setting test_cut at %s: %v", m.node.ID(), err)
		}
	}
}

// listed returns the nodes on a side that the others should list.
func (c *Cluster) listed(side int) []*member {
	return slices.DeleteFunc(slices.Clone(c.members), func(m *member) bool {
		return m.side != side || m.isObserver || !m.isRunning()
	})
}

// disagreement describes the first node that has not converged; it is empty if all have.
func (c *Cluster) disagreement() string {
	for _, m := range c.members {
		wanted := map[string]cg.MemberStatus{}
		for _, peer := range c.listed(m.side) {
			wanted[peer.node.ID()] = cg.MemberAlive
		}
		// An observer that is cut off from all members learns nothing.
		if !m.isRunning() || len(wanted) == 0 {
			continue
		}
		if problem := m.compare(wanted); problem != "" {
			return m.node.ID() + " " + problem
		}
	}
	return ""
}

func (m *member) compare(wanted map[string]cg.MemberStatus) string {
	ctx, cancel := context.WithTimeout(context.Background(), pollInterval)
	defer cancel()
	if err := m.node.WaitSynced(ctx); err != nil {
		return fmt.Sprintf("is not synced: %v", err)
	}
	members, err := m.node.Members()
	if err != nil {
		return fmt.Sprintf("has no member list: %v", err)
	}
	found := map[string]cg.MemberStatus{}
	for _, each := range members {
		found[each.ID] = each.Status
	}
	if !maps.Equal(found, wanted) {
		return fmt.Sprintf("lists %v, expected %v", found, wanted)
	}
	return ""
}

func (m *member) isRunning() bool {
	ended := []cg.NodeState{cg.StateLeaving, cg.StateLeft, cg.StateFailed, cg.StateBanned}
	state, err := m.node.State()
	return err == nil && !slices.Contains(ended, state)
}
