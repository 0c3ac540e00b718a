// Package capi calls the C interface directly, so that checks and benchmarks see what the library
// itself promises and costs. Build it with bindings/go/repo-go.
//
// An error that no caller expects is a panic.
package capi

/*
#include "cluster_gossip.h"
*/
import "C"

import (
	"fmt"
	"strings"
	"unsafe"
)

// patienceMs ends a wait for something that never happens.
const patienceMs = 120_000

// Node is a member of a cluster.
type Node struct{ handle C.gossip_node }

const errbufLen = 512

type errbuf [errbufLen]C.char

func (e *errbuf) check(status C.gossip_status) {
	if status != C.GOSSIP_OK {
		panic(C.GoString(C.gossip_status_name(status)) + " " + C.GoString(&e[0]))
	}
}

func check(status C.gossip_status) {
	if status != C.GOSSIP_OK {
		new(errbuf).check(status)
	}
}

func chars(text string) *C.char { return (*C.char)(unsafe.Pointer(unsafe.StringData(text))) }

func terminated(text string) *C.char { return chars(text + "\x00") }

// Open starts a node. Each setting has the form "name=value".
func Open(settings ...string) Node {
	var config C.gossip_config
	var e errbuf
	check(C.gossip_config_new(&config))
	defer C.gossip_config_free(config)
	for _, setting := range append([]string{"cluster=outside", "log_level=error"}, settings...) {
		name, value, _ := strings.Cut(setting, "=")
		status := C.gossip_config_set(config, terminated(name), terminated(value), &e[0], errbufLen)
		e.check(status)
	}
	var n Node
	e.check(C.gossip_open(config, &n.handle, &e[0], errbufLen))
	return n
}

// Cluster starts nodes on loopback with the ids web-0, web-1 and so on, and waits until each knows
// all. settings may be nil.
func Cluster(size int, settings func(index int) []string) []Node {
	nodes := make([]Node, size)
	for i := range nodes {
		own := []string{"bind=127.0.0.1:0", fmt.Sprint("id=web-", i)}
		if i > 0 {
			own = append(own, "seeds="+nodes[0].address("web-0"))
		}
		if settings != nil {
			own = append(own, settings(i)...)
		}
		nodes[i] = Open(own...)
	}
	for _, n := range nodes {
		check(C.gossip_wait_for_members(n.handle, C.size_t(size), patienceMs))
		n.WaitSynced()
	}
	return nodes
}

// WaitSynced waits until the node has the cluster's state.
func (n Node) WaitSynced() { check(C.gossip_wait_synced(n.handle, patienceMs)) }

// Leave leaves the cluster. It tolerates a timeout, because the node may be partitioned.
func (n Node) Leave() {
	if status := C.gossip_leave(n.handle, patienceMs); status != C.GOSSIP_ERR_TIMEOUT {
		check(status)
	}
}

// Close ends the nodes without leaving, as a crash does.
func Close(nodes ...Node) {
	for _, n := range nodes {
		check(C.gossip_close(n.handle))
	}
}

func (n Node) members() *C.gossip_members {
	var members *C.gossip_members
	check(C.gossip_members_get(n.handle, 0, &members))
	return members
}

func (n Node) address(id string) string {
	members := n.members()
	defer C.gossip_members_free(members)
	for i := range C.gossip_members_len(members) {
		member := C.gossip_members_at(members, i)
		if C.GoString(C.gossip_member_id(member, nil)) == id {
			return C.GoString(C.gossip_member_address(member, nil))
		}
	}
	panic("there is no member " + id)
}

// Present counts the members that are alive or suspect.
func (n Node) Present() int {
	members := n.members()
	defer C.gossip_members_free(members)
	return int(C.gossip_members_len(members))
}

// Metric reads a counter by its flat name.
func (n Node) Metric(name string) int64 {
	var table *C.gossip_table
	check(C.gossip_metrics_get(n.handle, &table))
	defer C.gossip_table_free(table)
	for row := range C.gossip_table_len(table) {
		if C.GoString(C.gossip_table_text(table, row, 0, nil)) == name {
			return int64(C.gossip_table_number(table, row))
		}
	}
	panic("there is no metric " + name)
}

// Write writes an entry of this node, or a shared value.
func (n Node) Write(key, value string, isShared bool) {
	var e errbuf
	k, kLen := chars(key), C.size_t(len(key))
	v, vLen := unsafe.Pointer(chars(value)), C.size_t(len(value))
	if isShared {
		e.check(C.gossip_share(n.handle, k, kLen, nil, v, vLen, 0, 0, nil, &e[0], errbufLen))
	} else {
		e.check(C.gossip_set(n.handle, k, kLen, nil, v, vLen, &e[0], errbufLen))
	}
}

// Count counts the entries or the shared values under a prefix.
func (n Node) Count(prefix string, isShared bool) int {
	return n.count(prefix, C.GOSSIP_GET_PREFIX, isShared)
}

// Has reports whether this node reads an entry or a shared value under the key.
func (n Node) Has(key string, isShared bool) bool { return n.count(key, 0, isShared) > 0 }

func (n Node) count(key string, flags C.uint32_t, isShared bool) int {
	if isShared {
		flags |= C.GOSSIP_GET_SHARED
	}
	var entries *C.gossip_entries
	check(C.gossip_get(n.handle, nil, chars(key), C.size_t(len(key)), flags, &entries))
	defer C.gossip_entries_free(entries)
	return int(C.gossip_entries_len(entries))
}
