//go:build cgo

package clustergossip

// Calls of the native library, with arguments and results in Go's types. This file has what all of
// them use, and the calls without a node.
//
// No function calls back into Go or keeps its arguments. Directives state this for the frequent
// ones, so that their arguments can stay on the goroutine's stack.

// #include "shim.h"
import "C"

import (
	"strings"
	"unsafe"
)

const (
	flagDeparted  = C.GOSSIP_GET_DEPARTED
	flagPrefix    = C.GOSSIP_GET_PREFIX
	flagIfChanged = C.GOSSIP_SET_IF_CHANGED
	flagInitial   = C.GOSSIP_SUB_INITIAL
	flagNoSelf    = C.GOSSIP_SUB_NO_SELF
	flagSubPrefix = C.GOSSIP_SUB_PREFIX
	flagView      = C.GOSSIP_SUB_VIEW

	formatProtobuf   = C.GOSSIP_FORMAT_PROTOBUF
	formatJSON       = C.GOSSIP_FORMAT_JSON
	formatPrometheus = C.GOSSIP_FORMAT_PROMETHEUS
)

func chars(s string) *C.char {
	return (*C.char)(unsafe.Pointer(unsafe.StringData(s)))
}

// byteChars returns the bytes for the shims; nil only for a nil slice.
func byteChars(b []byte) *C.char {
	return (*C.char)(unsafe.Pointer(unsafe.SliceData(b)))
}

// optional returns the pointer and length of a text for the shims; nil stands for no text.
func optional(s *string) (*C.char, C.size_t) {
	if s == nil {
		return nil, C.SHIM_NONE
	}
	return chars(*s), C.size_t(len(*s))
}

// packed returns the packed form of a list. It is valid until the list is freed.
func packed(list C.shim_list) []byte {
	return unsafe.Slice((*byte)(list.packed), list.len)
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
	var bytes *C.gossip_bytes
	status := C.gossip_key_new(&bytes)
	key, err := takeBytes(bytes, status)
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
			Live:    flags&C.GOSSIP_SETTING_LIVE != 0,
			Secret:  flags&C.GOSSIP_SETTING_SECRET != 0,
		}
	}
	return rows
}

// ---- texts and errors

// cText copies a text and adds a NUL; the caller frees the copy. It rejects texts that contain a
// NUL, because the library would cut them there.
func cText(what, s string) (*C.char, error) {
	if strings.IndexByte(s, 0) >= 0 {
		return nil, newError(ErrInvalidArgument, what+" contains a zero byte")
	}
	return C.CString(s), nil
}

// cPair copies the name and the value of a setting like cText. The caller calls free.
func cPair(name, value string) (cName, cValue *C.char, free func(), err error) {
	if cName, err = cText("a setting's name", name); err != nil {
		return nil, nil, nil, err
	}
	if cValue, err = cText("setting "+name, value); err != nil {
		C.free(unsafe.Pointer(cName))
		return nil, nil, nil, err
	}
	return cName, cValue, func() {
		C.free(unsafe.Pointer(cName))
		C.free(unsafe.Pointer(cValue))
	}, nil
}

type errbuf [C.GOSSIP_ERRBUF]C.char

// check returns the error of a call that has received this buffer; nil for success.
func (b *errbuf) check(status C.gossip_status) error {
	if status == C.GOSSIP_OK {
		return nil
	}
	message := C.GoString(&b[0])
	return causedError(Status(status), message, systemError(message))
}

// argumentError returns the error of a call without an errbuf. It names the argument that is wrong.
func argumentError(status Status, what Kind, member, key *string, flags uint32) error {
	var who *C.char
	if member != nil {
		text, err := cText("the member's id", *member)
		if err != nil {
			return err
		}
		defer C.free(unsafe.Pointer(text))
		who = text
	}
	var keyText *C.char
	var size C.size_t
	if key != nil {
		// An empty text is not NULL, which would stand for all keys.
		text := C.CString(*key)
		defer C.free(unsafe.Pointer(text))
		keyText, size = text, C.size_t(len(*key))
	}
	var buf errbuf
	found := C.gossip_filter_check(C.uint32_t(what), who, keyText, size, C.uint32_t(flags), &buf[0],
		C.GOSSIP_ERRBUF)
	if Status(found) != status {
		return newError(status, "")
	}
	return buf.check(found)
}

// takeBytes copies the bytes that the library has returned, and frees them.
func takeBytes(bytes *C.gossip_bytes, status C.gossip_status) ([]byte, error) {
	if status != C.GOSSIP_OK {
		return nil, newError(Status(status), "")
	}
	defer C.gossip_bytes_free(bytes)
	var size C.size_t
	data := C.gossip_bytes_data(bytes, &size)
	return append([]byte{}, unsafe.Slice((*byte)(data), size)...), nil
}
