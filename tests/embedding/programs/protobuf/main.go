// Command protobuf is the Go member of test_protobuf.py.
package main

import (
	"fmt"
	"time"

	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/durationpb"

	clustergossip "github.com/cluster-gossip/cluster-gossip/bindings/go"
	"github.com/cluster-gossip/cluster-gossip/bindings/go/pb"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	node := must(clustergossip.OpenEnv())
	message := &durationpb.Duration{Seconds: 2}
	must(pb.Set(node, "message", message))
	must(pb.Set(node, "any", must(anypb.New(message))))
	for range time.Tick(100 * time.Millisecond) {
		var sums []any
		for _, key := range []string{"message", "any"} {
			var typed, packed int64
			for _, each := range must(pb.Get[*durationpb.Duration](node, key)) {
				typed += each.Seconds
			}
			for _, each := range must(pb.Get[*anypb.Any](node, key)) {
				packed += must(each.UnmarshalNew()).(*durationpb.Duration).Seconds
			}
			sums = append(sums, typed, packed)
		}
		fmt.Println(sums...)
	}
}
