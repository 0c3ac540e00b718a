//go:build cgo

package clustergossip

// By default, the package links the static library for the platform. A released module contains it.
// For a module from git, the compiler finds the one of `make install` in its own folders. The tag
// musl selects the library for musl. With the tag gossip_shared, pkg-config locates an installed
// shared library instead.
//
// gcc_eh is the unwinder. Unlike gcc_s it exists for static programs, and Zig adds none by itself.

// #cgo gossip_shared pkg-config: cluster_gossip
// #cgo !gossip_shared CFLAGS: -I${SRCDIR}/lib -include ${SRCDIR}/link.h
// #cgo !gossip_shared LDFLAGS: -L${SRCDIR}/lib
// #cgo !gossip_shared,linux,amd64,!musl LDFLAGS: -lcluster_gossip_linux_amd64
// #cgo !gossip_shared,linux,amd64,musl LDFLAGS: -lcluster_gossip_linux_amd64_musl
// #cgo !gossip_shared,linux,arm64 LDFLAGS: -lcluster_gossip_linux_arm64
// #cgo !gossip_shared,darwin,arm64 LDFLAGS: -lcluster_gossip_darwin_arm64
// #cgo !gossip_shared,darwin,amd64 LDFLAGS: -lcluster_gossip_darwin_amd64
// #cgo !gossip_shared,windows,amd64 LDFLAGS: -lcluster_gossip_windows_amd64
// #cgo !gossip_shared,linux LDFLAGS: -lgcc_eh -lutil -lrt -lpthread -lm -ldl
// #cgo !gossip_shared,windows LDFLAGS: -lws2_32 -luserenv -lntdll -lbcrypt
import "C"

import _ "github.com/cluster-gossip/cluster-gossip/bindings/go/lib"
