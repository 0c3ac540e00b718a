package main

import (
	"context"
	"log"
	"strings"

	"github.com/cluster-gossip/cluster-gossip/bindings/go"
)

// gossip has the default settings, and waits for each send as the backplane adapters do. It runs
// without encryption, because the servers run without TLS.
type gossip struct{ node *clustergossip.Node }

func openGossip(_ string, seeds []string) system {
	return gossip{must(clustergossip.Open(clustergossip.Config{
		"cluster": "incidents", "seal": "off", "seeds": strings.Join(seeds, ","),
	}))}
}

func (g gossip) subscribe(handler func([]byte)) {
	messages := must(g.node.Listen("news", clustergossip.ListenOptions{}))
	go func() {
		for message, err := range messages.All(context.Background()) {
			if message.Gap {
				log.Print("gap from ", message.Member)
			} else if err == nil {
				handler(message.Raw)
			}
		}
	}()
	check(g.node.WaitListening(context.Background()))
}

func (g gossip) publish(_ string, message []byte) error {
	_, err := g.node.Send(clustergossip.ToAll(), "news", clustergossip.Bytes(message))
	if err == nil {
		check(g.node.WaitDelivered(context.Background()))
	}
	return err
}

func (g gossip) serve(context.Context) {
	echo := func(request clustergossip.Change) (clustergossip.Value, error) {
		return request.Value, nil
	}
	check(g.node.OnRequest(context.Background(), "echo", echo))
}

func (g gossip) request(ctx context.Context, id string) error {
	_, err := g.node.Request(ctx, clustergossip.ToAny(), "echo", clustergossip.Bytes(id))
	return err
}

func (g gossip) campaign(ctx context.Context) {
	err := g.node.RunAsLeader(ctx, "job", clustergossip.JobOptions{Lease: lease},
		func(term context.Context, _ *clustergossip.Lead) error {
			work(term)
			return nil
		})
	if ctx.Err() == nil {
		check(err)
	}
}

func (g gossip) close() { check(g.node.Close()) }
