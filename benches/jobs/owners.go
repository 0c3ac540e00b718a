package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/grafana/ckit/peer"
	"github.com/grafana/ckit/shard"

	"outside/capi"
)

const (
	keyCount = 1_000_000
	keyLen   = len("job-000000")
)

func measureOwners() []row {
	var keys strings.Builder
	for i := range keyCount {
		fmt.Fprintf(&keys, "job-%06d", i)
	}
	return append(ownersOf(10, keys.String()), ownersOf(100, keys.String())...)
}

func ownersOf(members int, keys string) []row {
	nodes := capi.Cluster(members, nil)
	defer capi.Close(nodes...)
	ring, peers := shard.Ring(512), make([]peer.Peer, members)
	for i := range peers {
		peers[i] = peer.Peer{Name: fmt.Sprint("web-", i), State: peer.StateParticipant}
	}
	ring.SetPeers(peers)
	theirOwner := func(key string) string {
		return must(ring.Lookup(shard.StringKey(key), 1, shard.OpReadWrite))[0].Name
	}
	ourOwner := func(key string) string { return nodes[0].Owners(key, 1, "")[0] }
	var ours, theirs []float64
	for range 3 {
		start := time.Now()
		nodes[0].Owned(keys, keyLen)
		ours = append(ours, float64(time.Since(start))/keyCount)
		start = time.Now()
		for at := 0; at < len(keys); at += keyLen {
			theirOwner(keys[at : at+keyLen])
		}
		theirs = append(theirs, float64(time.Since(start))/keyCount)
	}
	return []row{
		figures("keys of the fullest member, times the mean", members,
			fullest(keys, members, ourOwner), fullest(keys, members, theirOwner)),
		figures("whether this node owns a key, ns", members, median(ours), median(theirs)),
	}
}

func fullest(keys string, members int, owner func(key string) string) float64 {
	counts := map[string]int{}
	for at := 0; at < len(keys); at += keyLen {
		counts[owner(keys[at:at+keyLen])]++
	}
	return float64(slices.Max(slices.Collect(maps.Values(counts)))*members) / keyCount
}
