package clustergossip_test

import (
	"net"
	"strings"
	"testing"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

// synced opens a node for each Config, and waits until all are synced and see each other.
func synced(t *testing.T, configs ...cg.Config) (nodes []*cg.Node) {
	t.Helper()
	name := cluster()
	for _, config := range configs {
		config["cluster"] = name
		if len(nodes) > 0 {
			config["seeds"] = nodes[0].Address()
		}
		nodes = append(nodes, open(t, config))
	}
	for _, node := range nodes {
		must(t, node.WaitForMembers(patient(t), len(nodes)))
		must(t, node.WaitSynced(patient(t)))
	}
	return nodes
}

// unsynced opens a node whose only seed never answers.
func unsynced(t *testing.T) *cg.Node {
	t.Helper()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { silent.Close() })
	return open(t, cg.Config{"seeds": silent.Addr().String()})
}

// failsWith checks the status of an error, and a part of its text.
func failsWith(t *testing.T, err error, status cg.Status, text string) {
	t.Helper()
	fails(t, text, err, status)
	if err != nil && !strings.Contains(err.Error(), text) {
		t.Errorf("the error lacks %q: %v", text, err)
	}
}

func ownerIDs(t *testing.T, node *cg.Node, key string, options ...cg.OwnerOption) (ids []string) {
	t.Helper()
	owners, err := node.Owners(key, options...)
	must(t, err)
	for _, owner := range owners {
		ids = append(ids, owner.ID)
	}
	return ids
}

func TestOwnersTakeAnyBytesAsKey(t *testing.T) {
	node := synced(t, cg.Config{"id": "only"})[0]
	for _, key := range []string{"", "\xff\x00\x01"} {
		place, err := node.OwnerPlace(key)
		if ids := ownerIDs(t, node, key); err != nil || place != 1 || len(ids) != 1 {
			t.Errorf("%q has the owners %v, and the place %d: %v", key, ids, place, err)
		}
	}
}

func TestOwnersChangesReportDraining(t *testing.T) {
	nodes := synced(t, cg.Config{"id": "stays"}, cg.Config{"id": "drains"})
	changes, err := nodes[0].OwnersChanges("")
	must(t, err)
	defer changes.Close()
	next := func() {
		if change := collect(t, changes, 1)[0]; change.Kind != cg.KindOwners {
			t.Errorf("a change of %v", change.Kind)
		}
	}
	next()
	must(t, nodes[1].Reconfigure(cg.Options{Weight: new(0)}))
	for next(); len(ownerIDs(t, nodes[0], "key", cg.Replicas(2))) > 1; {
		next()
	}
}

func TestOwnersErrorsNameTheProblem(t *testing.T) {
	node := open(t, nil)
	for text, options := range map[string][]cg.OwnerOption{
		"-1":  {cg.Replicas(-1)},
		"0":   {cg.Replicas(0)},
		"web": {cg.Tagged("=web")},
		"b=2": {cg.Tagged("a=1"), cg.Tagged("b=2")},
	} {
		_, err := node.Owners("key", options...)
		failsWith(t, err, cg.ErrInvalidArgument, text)
		_, err = node.Owns("key", options...)
		failsWith(t, err, cg.ErrInvalidArgument, text)
	}
	_, err := node.OwnersChanges("=web")
	failsWith(t, err, cg.ErrInvalidArgument, "web")
	_, err = open(t, cg.Config{"owners_min": 2}).Owners("key")
	failsWith(t, err, cg.ErrNotReady, "owners_min")
	_, err = unsynced(t).Owns("key")
	failsWith(t, err, cg.ErrNotReady, "synced")
	must(t, node.Close())
	_, err = node.Owners("key")
	fails(t, "a closed node", err, cg.ErrClosed)
}
