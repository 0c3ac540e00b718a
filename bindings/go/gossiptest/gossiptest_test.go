//go:build cgo

package gossiptest_test

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
	"github.com/cluster-gossip/cluster-gossip/bindings/go/gossiptest"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func TestPartitionBlocksAValueUntilItHeals(t *testing.T) {
	var nodes []*cg.Node
	t.Run("cluster", func(t *testing.T) {
		cluster := gossiptest.Start(t, 3, nil)
		nodes = cluster.Nodes()
		has := func(node *cg.Node) bool { return len(must(node.Get("key"))) == 1 }
		cluster.Partition(nodes[:2])
		must(nodes[0].Set("key", cg.Text("value")))
		cluster.WaitUntil("the value has spread on its side", func() bool {
			return has(nodes[1]) && must(nodes[0].Metrics())["dropped_test_cut"] > 0
		})
		if has(nodes[2]) {
			t.Fatal("the value has crossed the partition")
		}
		cluster.Heal()
		cluster.WaitUntil("the value has arrived", func() bool { return has(nodes[2]) })
	})
	for _, node := range nodes {
		if _, err := node.Members(); err == nil {
			t.Errorf("%s is still open after its test", node.ID())
		}
	}
}

func TestNodesStartAndStopDuringAPartition(t *testing.T) {
	cluster := gossiptest.Start(t, 3, nil)
	nodes := cluster.Nodes()
	check := func(node *cg.Node, wanted ...string) {
		t.Helper()
		var found []string
		for _, member := range must(node.Members()) {
			found = append(found, member.ID)
		}
		if !slices.Equal(found, wanted) {
			t.Fatalf("%s lists %v, wanted %v", node.ID(), found, wanted)
		}
	}
	cluster.Partition(nodes[:2], nodes[2:])
	check(cluster.AddBeside(nodes[2], cg.Config{"id": "late"}), "late", "node-2")
	check(cluster.Add(nil), "node-0", "node-1", "node-4")
	if err := nodes[1].Kill(); err != nil {
		t.Fatal(err)
	}
	cluster.Heal()
	cluster.WaitConverged()
	check(nodes[0], "late", "node-0", "node-2", "node-4")
}

// recorder keeps the message of Fatalf instead of failing the test.
type recorder struct {
	testing.TB
	message chan string
}

func (r recorder) Fatalf(format string, args ...any) {
	r.message <- fmt.Sprintf(format, args...)
	runtime.Goexit()
}

func TestMistakesAreNamed(t *testing.T) {
	for wanted, mistake := range map[string]func(*gossiptest.Cluster){
		"two groups": func(c *gossiptest.Cluster) { c.Partition(c.Nodes()[:1], c.Nodes()) },
		"two sides":  func(c *gossiptest.Cluster) { c.Partition(c.Nodes()) },
		"not part":   func(c *gossiptest.Cluster) { c.AddBeside(nil, nil) },
		"test_cut":   func(c *gossiptest.Cluster) { c.Add(cg.Config{"test_cut": "nowhere"}) },
		"until pigs fly": func(c *gossiptest.Cluster) {
			c.Timeout = time.Millisecond
			c.WaitUntil("pigs fly", func() bool { return false })
		},
	} {
		r := recorder{t, make(chan string, 1)}
		go func() {
			defer close(r.message)
			mistake(gossiptest.Start(r, 2, nil))
		}()
		if message := <-r.message; !strings.Contains(message, wanted) {
			t.Errorf("the message is %q, wanted one with %q", message, wanted)
		}
	}
}
