package main

import (
	"cmp"
	"context"
	"os"

	"github.com/cluster-gossip/cluster-gossip/bindings/go"
)

const (
	// The most entries that a journal can keep.
	keep = 65536
	// A journal has no back pressure. So after this many appends, the writer waits until all hold
	// those before them. That leaves half of the journal for a handler that is behind its node.
	appendsPerWait = keep / 4
)

type gossip struct {
	node      *clustergossip.Node
	byChannel bool
	appended  int
	// The position for the next wait, or 0.
	awaited uint64
}

func openGossip(id, seed string, byChannel bool) *gossip {
	config := clustergossip.Config{
		"id":        id,
		"bind":      cmp.Or(os.Getenv("BENCH_BIND"), "127.0.0.1") + ":0",
		"advertise": os.Getenv("BENCH_ADVERTISE"),
		"seeds":     seed,
		"seal":      "off",
	}
	if secret := os.Getenv("BENCH_SECRET"); secret != "" {
		config["secret"], config["seal"] = secret, "require"
	}
	return &gossip{node: must(clustergossip.Open(config)), byChannel: byChannel}
}

func (g *gossip) address() string { return g.node.Address() }

func (g *gossip) join(addresses []string) {
	check(g.node.WaitForMembers(context.Background(), len(addresses)))
	check(g.node.WaitSynced(context.Background()))
}

func (g *gossip) listen(handler func([]byte)) {
	ctx := context.Background()
	kinds := clustergossip.KindEntryChanged | clustergossip.KindAppended
	filter := clustergossip.Filter{Kinds: kinds, Prefix: prefix}
	if g.byChannel {
		changes := must(g.node.Changes(ctx, filter))
		go func() {
			for change := range changes {
				handler(change.Raw)
			}
		}()
		return
	}
	subscription := must(g.node.Subscribe(filter))
	go func() {
		for {
			for _, change := range must(subscription.Take(ctx)) {
				handler(change.Raw)
			}
		}
	}()
}

func (g *gossip) set(key string, value []byte) { must(g.node.Set(key, clustergossip.Bytes(value))) }

func (g *gossip) get(key string) []byte {
	entry, _, err := g.node.GetFrom(writerID, key)
	check(err)
	return entry.Raw
}

func (g *gossip) setLater(key string, value []byte) { g.set(key, value) }

func (g *gossip) appendLater(value []byte) {
	position := must(g.node.Append(streamKey, clustergossip.Bytes(value), keep))
	if g.appended++; g.appended%appendsPerWait != 0 {
		return
	}
	if g.awaited != 0 {
		check(g.node.WaitHeld(context.Background(), g.awaited, clustergossip.HeldByAll()))
	}
	g.awaited = position
}

func (g *gossip) submit() {}

func (g *gossip) flush() {}
