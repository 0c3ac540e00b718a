// Member spreads values with Proto.Actor's own gossip, for benches/processes/run.py. This library
// only provides the list of members.
package main

import (
	"bufio"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/cluster"
	"github.com/asynkron/protoactor-go/cluster/identitylookup/disthash"
	"github.com/asynkron/protoactor-go/remote"
	"google.golang.org/protobuf/types/known/wrapperspb"

	clustergossip "github.com/cluster-gossip/cluster-gossip/bindings/go"
	"github.com/cluster-gossip/cluster-gossip/bindings/go/protoactor"
)

func main() {
	// The end of the benchmark would fill the terminal with lost connections.
	slog.SetDefault(slog.New(slog.DiscardHandler))
	system := actor.NewActorSystem(
		actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger { return slog.Default() }))
	system.EventStream.Subscribe(func(event any) {
		var text wrapperspb.StringValue
		update, is := event.(*cluster.GossipUpdate)
		if is && update.Key == "k" && update.Value.UnmarshalTo(&text) == nil {
			fmt.Println(text.Value, time.Now().UnixNano())
		}
	})
	provider := protoactor.NewProvider(
		clustergossip.Options{Bind: "127.0.0.1:0", Seeds: os.Args[1:min(2, len(os.Args))]})
	member := cluster.New(system,
		cluster.Configure("bench", provider, disthash.New(), remote.Configure("127.0.0.1", 0)))
	member.StartMember()
	fmt.Println(provider.Node().Address())
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		member.Gossip.SetState("k", wrapperspb.String(lines.Text()))
	}
}
