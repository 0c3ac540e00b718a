// Package protoactor connects Cluster Gossip and Proto.Actor. It is a separate module, so that
// other users do not need Proto.Actor.
//
// A [Provider] keeps the member list of a Proto.Actor cluster, without a server:
//
//	provider := protoactor.NewProvider(clustergossip.Options{Seeds: seeds, Secret: secret})
//	config := cluster.Configure("shop", provider, disthash.New(), remoteConfig)
//
// A [Gossiper] has the names of Proto.Actor's cluster.Gossiper, on a node:
//
//	gossip := protoactor.NewGossiper(node)
//	gossip.SetMapState("prices", "tea", wrapperspb.Double(2.5))
//
// Its tests prove that Proto.Actor's own Go module decodes what this library encodes, and that one
// program can use both.
package protoactor
