package capi

/*
#include "cluster_gossip.h"

// The loop is in C, because a call from Go costs as much as gossip_owns itself.
static gossip_status owned(gossip_node node, const char *keys, size_t len, size_t each,
                           size_t *count) {
    for (size_t at = 0; at < len; at += each) {
        size_t place = 0;
        gossip_status status = gossip_owns(node, keys + at, each, 1, NULL, 0, &place);
        if (status != GOSSIP_OK) return status;
        *count += place;
    }
    return GOSSIP_OK;
}
*/
import "C"

import "unsafe"

func optional(tag string) *C.char {
	if tag == "" {
		return nil
	}
	return terminated(tag)
}

// Owners returns the ids of the owners of a key. An empty tag stands for all members.
func (n Node) Owners(key string, count int, tag string) []string {
	var members *C.gossip_members
	check(C.gossip_owners(n.handle, unsafe.Pointer(chars(key)), C.size_t(len(key)), C.size_t(count),
		optional(tag), 0, &members))
	defer C.gossip_members_free(members)
	ids := make([]string, C.gossip_members_len(members))
	for i := range ids {
		ids[i] = C.GoString(C.gossip_member_id(C.gossip_members_at(members, C.size_t(i)), nil))
	}
	return ids
}

// Place returns this node's place among the owners of a key, from 1; 0 if it is none.
func (n Node) Place(key string, count int, tag string) int {
	var place C.size_t
	check(C.gossip_owns(n.handle, unsafe.Pointer(chars(key)), C.size_t(len(key)), C.size_t(count),
		optional(tag), 0, &place))
	return int(place)
}

// Owned counts the keys that this node owns. keys has them in a row, each of keyLen bytes.
func (n Node) Owned(keys string, keyLen int) int {
	var count C.size_t
	check(C.owned(n.handle, chars(keys), C.size_t(len(keys)), C.size_t(keyLen), &count))
	return int(count)
}
