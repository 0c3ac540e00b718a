//go:build cgo

// Package clustergossip makes a program a member of a cluster. The program sees which members are
// present, publishes small entries of its own, reads the entries of all members, and receives their
// changes. There is no server.
//
//	node, err := clustergossip.Open(clustergossip.Config{
//		"cluster": "shop",
//		"seeds":   "10.0.0.1:4711",
//		"secret":  secret,
//	})
//	if err != nil {
//		return err
//	}
//	defer node.Close()
//	node.Set("load", clustergossip.Float(0.7))
//	entries, err := node.Get("load") // member id -> Entry
//
// A service starts with [Join] instead. It can then publish an endpoint with
// [Node.RegisterService], find other services with [Node.Service], and run jobs at set times with
// [Node.Schedule].
//
// The native library libcluster_gossip implements the protocol. Programs in C, C++, C#, Python and
// Rust load the same library: all of them can be members of one cluster, and each reads values as
// types of its own language.
//
// # Building
//
// The package needs cgo and a C compiler. It links the static library in its own folder lib, which
// released versions contain for each platform. For systems with musl, such as Alpine, add the build
// tag musl. With the tag gossip_shared, pkg-config locates an installed library as cluster_gossip.
//
// # Goroutines
//
// Any goroutine may call any function or method, unless its documentation says otherwise. Only
// [Node.Close], [Registration.Close] and calls with a context may block. A goroutine that waits for
// changes, members, agreement or acknowledgements holds no thread. On Linux, up to 16 subscriptions
// at a time hold two file descriptors each, and wait in Go's own poller. All other waits share one
// thread, and hold no descriptor. The library never calls into Go.
//
// # Changes
//
// Each subscription has its own queue in the library. Changes of one key that wait there are
// conflated: they become one change, with the latest value and their number. A slow reader
// therefore loses no latest value, delays no other reader, and needs at most as much memory as the
// state.
package clustergossip
