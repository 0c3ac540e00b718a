//go:build cgo

package clustergossip

// The calls of the library that return no status, and the arguments of those that do. calls.go has
// a generated function for each of these, and results.go converts their results.

// #include "shim_base.h"
import "C"

import (
	"cmp"
	"time"
	"unsafe"
)

// noChars stands for the bytes of an empty text, because NULL stands for no text.
var noChars C.char

func chars(s string) *C.char {
	if s == "" {
		return &noChars
	}
	return (*C.char)(unsafe.Pointer(unsafe.StringData(s)))
}

// byteChars returns the bytes for the shims; nil only for a nil slice.
func byteChars(b []byte) *C.char {
	return (*C.char)(unsafe.Pointer(unsafe.SliceData(b)))
}

// bytesOf returns the bytes of a text without a copy. Nothing may write to them.
func bytesOf(s string) []byte {
	return unsafe.Slice(unsafe.StringData(s), len(s))
}

func optionalChars(s *string) *C.char {
	if s == nil {
		return nil
	}
	return chars(*s)
}

func optionalLen(s *string) int {
	if s == nil {
		return 0
	}
	return len(*s)
}

// unlessEmpty returns the optional text for which an empty one stands for none.
func unlessEmpty(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

// wholeMilliseconds rounds away from zero, because 0 means no limit or the default.
func wholeMilliseconds(d time.Duration) C.int64_t {
	return C.int64_t(d/time.Millisecond) + C.int64_t(cmp.Compare(d%time.Millisecond, 0))
}

// ---- library

func abiVersion() uint32 {
	return uint32(C.gossip_abi_version())
}

// Version returns the version of the native library, as "1.2.3".
func Version() string {
	return C.GoString(C.gossip_version())
}

// NewKey returns a new random key for [Options.Keys]. All members of a sealed cluster need it.
func NewKey() (string, error) {
	key, err := gossip_key_new()
	return string(key), err
}

func statusName(status Status) string {
	return C.GoString(C.gossip_status_name(C.gossip_status(status)))
}

func statusText(status Status) string {
	return C.GoString(C.gossip_status_text(C.gossip_status(status)))
}

func statusCanRetry(status Status) bool {
	return C.gossip_status_can_retry(C.gossip_status(status)) != 0
}

// statuses returns all statuses of the library.
func statuses() []Status {
	found := make([]Status, C.gossip_status_count())
	for i := range found {
		found[i] = Status(C.gossip_status_at(C.size_t(i)))
	}
	return found
}

// Settings returns all settings of the library, which a [Config] may contain.
func Settings() []Setting {
	rows := make([]Setting, C.gossip_setting_count())
	for i := range rows {
		index := C.size_t(i)
		flags := C.gossip_setting_flags(index)
		rows[i] = Setting{
			Name:    C.GoString(C.gossip_setting_name(index)),
			Type:    C.GoString(C.gossip_setting_type(index)),
			Unit:    C.GoString(C.gossip_setting_unit(index)),
			Default: C.GoString(C.gossip_setting_default(index)),
			Bounds:  C.GoString(C.gossip_setting_bounds(index)),
			Text:    C.GoString(C.gossip_setting_text(index)),
			Live:    flags&settingLive != 0,
			Secret:  flags&settingSecret != 0,
		}
	}
	return rows
}
