//go:build cgo

package clustergossip

// Calls for owners. Unlike those of calls.go, they can pass NULL as the tag, for all members.

// #include "shim.h"
import "C"

func nativeOwners(node nodeID, key []byte, count int, tag *string, flags uint32) ([]Member, error) {
	result := C.shim_owners(node.c(), byteChars(key), C.size_t(len(key)), C.size_t(count),
		optionalChars(tag), C.size_t(optionalLen(tag)), C.uint32_t(flags))
	return takeMembers(&result)
}

func nativeOwns(node nodeID, key []byte, count int, tag *string, flags uint32) (int, error) {
	var place C.size_t
	result := C.shim_owns(node.c(), byteChars(key), C.size_t(len(key)), C.size_t(count),
		optionalChars(tag), C.size_t(optionalLen(tag)), C.uint32_t(flags), &place)
	return int(place), failure(&result)
}

func nativeOwnersCheck(node nodeID, count int, tag *string, flags uint32) error {
	result := C.shim_owners_check(node.c(), C.size_t(count), optionalChars(tag),
		C.size_t(optionalLen(tag)), C.uint32_t(flags))
	return failure(&result)
}

func nativeOwnersQueue(node nodeID, tag *string, queue queueID, eventTag uint64) (subID, error) {
	var out C.gossip_sub
	result := C.shim_owners_queue(node.c(), optionalChars(tag), C.size_t(optionalLen(tag)),
		queue.c(), C.uint64_t(eventTag), &out)
	return subID(out.id), failure(&result)
}
