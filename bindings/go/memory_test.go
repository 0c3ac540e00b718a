package clustergossip_test

import (
	"testing"
	"unsafe"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

// order has bytes beside a pointer, so cgo refuses them as a void pointer.
type order struct {
	id   [2]byte
	next *order
}

// Keeps the orders on the heap, where cgo checks them.
var orders *order

func TestBytesInsideAStructWithPointers(t *testing.T) {
	orders = &order{id: [2]byte{'4', '2'}, next: &order{}}
	id := orders.id[:]
	text := unsafe.String(&id[0], len(id))
	node := open(t, cg.Config{"id": text})
	for _, value := range []cg.Value{
		cg.Bytes(id), cg.JSON(id), cg.Text(text), cg.Message{TypeURL: text, Bytes: id},
	} {
		must(t, node.WaitHeld(patient(t), set(t, node, text, value), cg.HeldByMembers(text)))
		if entry, _, err := node.GetFrom(text, text); err != nil || !cg.Equal(entry.Value, value) {
			t.Errorf("%T is read as %v, %v", value, entry.Value, err)
		}
		_, err := node.Append(text, value, 0)
		must(t, err)
	}
	parts := on(text)
	parts.Part = func(cg.Entry) []byte { return id }
	_, err := consensus(t, node, parts).Wait(patient(t))
	must(t, err)
}
