//go:build cgo

package clustergossip

// Calls that write and read entries and journals.

// #cgo noescape shim_set
// #cgo nocallback shim_set
// #cgo noescape shim_append
// #cgo nocallback shim_append
// #cgo noescape shim_delete
// #cgo nocallback shim_delete
// #cgo noescape shim_get
// #cgo nocallback shim_get
// #cgo noescape shim_get_own
// #cgo nocallback shim_get_own
// #cgo noescape gossip_entries_free
// #cgo nocallback gossip_entries_free
// #include "shim.h"
import "C"

import (
	"fmt"
	"reflect"
	"unsafe"
)

// content is a value as the shims take it. It refers to the memory of the value.
type content struct {
	kind    C.int32_t
	data    *C.char
	size    C.size_t
	bits    C.uint64_t
	typeURL string
}

func contentOf(value Value) (c content, err error) {
	switch value := value.(type) {
	case Bytes:
		c.kind, c.size = C.GOSSIP_VALUE_BYTES, C.size_t(len(value))
		c.data = byteChars(value)
	case JSON:
		c.kind, c.size = C.GOSSIP_VALUE_JSON, C.size_t(len(value))
		c.data = byteChars(value)
	case Text:
		c.kind, c.size = C.GOSSIP_VALUE_TEXT, C.size_t(len(value))
		c.data = chars(string(value))
	case Bool:
		c.kind = C.GOSSIP_VALUE_BOOL
		if value {
			c.bits = 1
		}
	case Int:
		c.kind, c.bits = C.GOSSIP_VALUE_INT, C.uint64_t(value)
	case Float:
		c.kind, c.bits = C.GOSSIP_VALUE_DOUBLE, C.uint64_t(floatBits(value))
	case Message:
		if value.TypeURL == "" {
			return c, newError(ErrInvalidArgument,
				"a Message has no TypeURL; plain bytes are Bytes")
		}
		c.kind, c.size, c.typeURL = C.GOSSIP_VALUE_MESSAGE, C.size_t(len(value.Bytes)), value.TypeURL
		c.data = byteChars(value.Bytes)
	default:
		return c, newError(ErrInvalidArgument, fmt.Sprintf(
			"a value is Bytes, Text, Bool, Int, Float, JSON or Message, not %v",
			reflect.TypeOf(value)))
	}
	return c, nil
}

func (n nodeID) set(key string, value Value, ttlMS int64, flags uint32) (uint64, error) {
	c, err := contentOf(value)
	if err != nil {
		return 0, err
	}
	return written(C.shim_set(C.uint64_t(n), chars(key), C.size_t(len(key)), c.kind, c.data, c.size,
		c.bits, chars(c.typeURL), C.size_t(len(c.typeURL)), C.int64_t(ttlMS), C.uint32_t(flags)))
}

// append appends an entry to a journal and returns its position.
func (n nodeID) append(key string, value Value, keep int) (uint64, error) {
	c, err := contentOf(value)
	if err != nil {
		return 0, err
	}
	return written(C.shim_append(C.uint64_t(n), chars(key), C.size_t(len(key)), c.kind, c.data,
		c.size, c.bits, chars(c.typeURL), C.size_t(len(c.typeURL)), C.size_t(keep)))
}

// merged returns the merged value of a key, and whether there is one.
func (n nodeID) merged(key string, merge Merge) (Entry, bool, error) {
	return takeEntry(C.shim_merge(C.uint64_t(n), chars(key), C.size_t(len(key)), C.int32_t(merge)),
		nil, key)
}

func (n nodeID) deleteJournal(key string) (uint64, error) {
	return written(C.shim_journal_delete(C.uint64_t(n), chars(key), C.size_t(len(key))))
}

func (n nodeID) readJournal(member, key string, after uint64, max int) ([]Entry, error) {
	list := C.shim_journal_get(C.uint64_t(n), chars(member), C.size_t(len(member)), chars(key),
		C.size_t(len(key)), C.uint64_t(after), C.size_t(max))
	if list.status != C.GOSSIP_OK {
		return nil, argumentError(Status(list.status), KindAppended, &member, &key, 0)
	}
	entries, err := readEntries(packed(list), texts{member: member, key: key})
	C.gossip_entries_free((*C.gossip_entries)(list.list))
	return entries, err
}

// written returns the sequence number of a write, or its error.
func written(result C.shim_set_result) (uint64, error) {
	if result.status != C.GOSSIP_OK {
		message := ""
		if result.message != nil {
			message = C.GoString(result.message)
			C.free(unsafe.Pointer(result.message))
		}
		return 0, newError(Status(result.status), message)
	}
	return uint64(result.seq), nil
}

func (n nodeID) delete(key string) (uint64, error) {
	return written(C.shim_delete(C.uint64_t(n), chars(key), C.size_t(len(key))))
}

// get reads entries of one member, or of all members if member is nil.
func (n nodeID) get(member *string, key string, flags uint32) ([]Entry, error) {
	who, whoLen := optional(member)
	list := C.shim_get(C.uint64_t(n), who, whoLen, chars(key), C.size_t(len(key)),
		C.uint32_t(flags))
	if list.status != C.GOSSIP_OK {
		var prefix uint32
		if flags&flagPrefix != 0 {
			prefix = flagSubPrefix
		}
		return nil, argumentError(Status(list.status), KindEntries, member, &key, prefix)
	}
	entries, err := readEntries(packed(list), texts{key: key})
	C.gossip_entries_free((*C.gossip_entries)(list.list))
	return entries, err
}

// getFrom reads one member's entry.
func (n nodeID) getFrom(member, key string, flags uint32) (Entry, bool, error) {
	return takeEntry(C.shim_get(C.uint64_t(n), chars(member), C.size_t(len(member)), chars(key),
		C.size_t(len(key)), C.uint32_t(flags)), &member, key)
}

// getOwn reads the node's own entry. self is the node's member id.
func (n nodeID) getOwn(self, key string) (Entry, bool, error) {
	return takeEntry(C.shim_get_own(C.uint64_t(n), chars(key), C.size_t(len(key))), &self, key)
}

// takeEntry reads the first entry of a list. member is nil if the call had no member.
func takeEntry(list C.shim_list, member *string, key string) (Entry, bool, error) {
	if list.status != C.GOSSIP_OK {
		return Entry{}, false, argumentError(Status(list.status), KindEntries, member, &key, 0)
	}
	known := texts{key: key}
	if member != nil {
		known.member = *member
	}
	entry, found, err := readEntry(packed(list), known)
	C.gossip_entries_free((*C.gossip_entries)(list.list))
	return entry, found, err
}
