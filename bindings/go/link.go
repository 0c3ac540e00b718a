//go:build cgo

package clustergossip

// By default, the package links the static library for the platform, which a released module
// contains. The tag musl selects the one for musl. With the tag gossip_shared, pkg-config locates
// an installed library instead. The tag gossip_static matters only for macOS on x86-64, whose
// library no module contains: it links the one that static-lib.sh has copied.

// #cgo gossip_shared pkg-config: cluster_gossip
// #cgo !gossip_shared CFLAGS: -I${SRCDIR}/lib
// #cgo !gossip_shared,linux,amd64,!musl LDFLAGS: ${SRCDIR}/lib/libcluster_gossip_linux_amd64.a
// #cgo !gossip_shared,linux,amd64,musl LDFLAGS: ${SRCDIR}/lib/libcluster_gossip_linux_amd64_musl.a
// #cgo !gossip_shared,linux,arm64 LDFLAGS: ${SRCDIR}/lib/libcluster_gossip_linux_arm64.a
// #cgo !gossip_shared,darwin,arm64 LDFLAGS: ${SRCDIR}/lib/libcluster_gossip_darwin_arm64.a
// #cgo gossip_static,darwin,amd64 LDFLAGS: ${SRCDIR}/lib/libcluster_gossip_darwin_amd64.a
// #cgo !gossip_shared,windows,amd64 LDFLAGS: ${SRCDIR}/lib/libcluster_gossip_windows_amd64.a
// #cgo !gossip_shared,linux LDFLAGS: -lgcc_s -lutil -lrt -lpthread -lm -ldl
// #cgo !gossip_shared,windows LDFLAGS: -lws2_32 -luserenv -lntdll -lbcrypt
import "C"

import _ "github.com/cluster-gossip/cluster-gossip/bindings/go/lib"
