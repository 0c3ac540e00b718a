package clustergossip_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

// member opens a node of a cluster in this process, and waits until it has joined its seeds.
func member(id string, seeds ...string) *cg.Node {
	node, err := cg.Open(cg.Options{Cluster: "shop", ID: id, Bind: "127.0.0.1:0", Seeds: seeds})
	if err != nil {
		log.Fatal(err)
	}
	if err := node.WaitSynced(context.Background()); err != nil {
		log.Fatal(err)
	}
	return node
}

// Waits until all members run the same version of a schema.
func ExampleNode_Consensus() {
	a := member("a")
	defer a.Close()
	b := member("b", a.Address())
	defer b.Close()

	schema, err := a.Consensus(cg.Agreement{Key: "schema", MinMembers: 2})
	if err != nil {
		log.Fatal(err)
	}
	defer schema.Close()
	a.Set("schema", cg.Int(7))
	_, agreed, _ := schema.Entry()
	fmt.Println("agreed:", agreed)

	b.Set("schema", cg.Int(7))
	entry, err := schema.Wait(context.Background())
	fmt.Println("all have", entry.Value, err)
	// Output:
	// agreed: false
	// all have 7 <nil>
}

// Goes on only when another member has the entry.
func ExampleNode_SetAndWait() {
	a := member("a")
	defer a.Close()
	b := member("b", a.Address())
	defer b.Close()

	_, err := a.SetAndWait(context.Background(), "state", cg.Text("draining"), cg.HeldBy(2))
	if err != nil {
		log.Fatal(err)
	}
	entry, _, err := b.GetFrom("a", "state")
	fmt.Println(entry.Value, err)
	// Output: draining <nil>
}

// Reads each entry of another member's journal once, in order.
func ExampleNode_Follow() {
	a := member("a")
	defer a.Close()
	b := member("b", a.Address())
	defer b.Close()
	for _, order := range []cg.Text{"tea", "milk", "bill"} {
		a.Append("orders", order, 100)
	}

	// Keep the positions to continue there after a restart.
	positions := map[string]uint64{}
	orders, err := b.Follow("orders", positions)
	if err != nil {
		log.Fatal(err)
	}
	defer orders.Close()
	for change, err := range orders.All(context.Background()) {
		if err != nil {
			log.Fatal(err)
		}
		if change.Kind != cg.KindAppended {
			continue
		}
		fmt.Println(change.Member, "orders", change.Value)
		positions[change.Member] = change.Seq
		if change.Value == cg.Text("bill") {
			break
		}
	}
	// Output:
	// a orders tea
	// a orders milk
	// a orders bill
}

// Divides work among the members, and divides it again when they change.
func ExampleNode_TopologyContext() {
	a := member("a")
	defer a.Close()
	divide := func() *cg.Topology {
		topology, err := a.Topology()
		if err != nil {
			log.Fatal(err)
		}
		for job := range 2 {
			fmt.Println("job", job, "goes to", topology.Members[job%len(topology.Members)].ID)
		}
		return topology
	}
	work, cancel := a.TopologyContext(context.Background(), divide())
	defer cancel()

	b := member("b", a.Address())
	defer b.Close()
	<-work.Done()
	divide()
	// Output:
	// job 0 goes to a
	// job 1 goes to a
	// job 0 goes to a
	// job 1 goes to b
}

func ExampleSubscription_All() {
	node := member("a")
	changes, err := node.Subscribe(cg.Filter{})
	if err != nil {
		log.Fatal(err)
	}
	defer changes.Close()
	node.Set("colour", cg.Text("red"))
	node.Close()

	for change, err := range changes.All(context.Background()) {
		if err != nil {
			fmt.Println("closed:", errors.Is(err, cg.ErrClosed))
			break
		}
		fmt.Println(change.Key, "is", change.Value)
	}
	// Output:
	// colour is red
	// closed: true
}
