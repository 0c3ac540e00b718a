//go:build cgo

package clustergossip

// Converts the results of shims for calls.go. Each take... frees the library's object, except
// takeEntries, whose result does.

// #cgo noescape gossip_entries_free
// #cgo nocallback gossip_entries_free
// #include "shim_base.h"
import "C"

import "unsafe"

// failure returns the error of a call; nil for success. It is short, so that Go inlines it.
func failure(result *C.shim_result) error {
	if result.status == C.GOSSIP_OK {
		return nil
	}
	return takeError(result)
}

func takeError(result *C.shim_result) error {
	message := C.GoString(result.message)
	if result.message != nil {
		C.free(unsafe.Pointer(result.message))
	}
	return causedError(Status(result.status), message, systemError(message))
}

// dataOf returns the bytes of the object of a result. They are valid until it is freed.
func dataOf(result *C.shim_result) ([]byte, error) {
	if result.status == C.GOSSIP_OK && result.data == nil {
		result.status = C.GOSSIP_ERR_NO_RESOURCES
	}
	return unsafe.Slice((*byte)(result.data), result.len), failure(result)
}

func takeBytes(result *C.shim_result) ([]byte, error) {
	defer C.gossip_bytes_free((*C.gossip_bytes)(result.object))
	data, err := dataOf(result)
	if err != nil {
		return nil, err
	}
	return append([]byte{}, data...), nil
}

func takeMembers(result *C.shim_result) ([]Member, error) {
	defer C.gossip_members_free((*C.gossip_members)(result.object))
	list, err := dataOf(result)
	if err != nil {
		return nil, err
	}
	return readMembers(list)
}

func takeEvents(result *C.shim_result) ([]Change, error) {
	defer C.gossip_events_free((*C.gossip_events)(result.object))
	list, err := dataOf(result)
	if err != nil {
		return nil, err
	}
	return new(changeReader).read(list, nil)
}

func takeTopology(result *C.shim_result) (*Topology, error) {
	defer C.gossip_topology_free((*C.gossip_topology)(result.object))
	var r record
	list, err := dataOf(result)
	if err == nil {
		_, err = r.read(list)
	}
	if err != nil {
		return nil, err
	}
	return readTopology(&r)
}

// entryList is a list that is not decoded yet, because only its caller knows which texts to expect.
// Call one of its methods, each of which frees it.
type entryList struct {
	object *C.gossip_entries
	packed []byte
}

func takeEntries(result *C.shim_result) (entryList, error) {
	packed, err := dataOf(result)
	list := entryList{(*C.gossip_entries)(result.object), packed}
	if err != nil && list.object != nil {
		list.free()
	}
	return list, err
}

func (l entryList) free() {
	C.gossip_entries_free(l.object)
}

func (l entryList) all(known texts) ([]Entry, error) {
	entries, err := readEntries(l.packed, known)
	l.free()
	return entries, err
}

// first returns the first entry, and whether there is one.
func (l entryList) first(known texts) (entry Entry, found bool, err error) {
	if len(l.packed) > 0 {
		var r record
		if _, err = r.read(l.packed); err == nil {
			err = r.toEntry(&entry, &known)
		}
		found = err == nil
	}
	l.free()
	return entry, found, err
}

// row is a row of a table of the library. No caller needs more than the first three texts.
type row struct {
	texts  []string
	number int64
}

func takeTable(result *C.shim_result) ([]row, error) {
	table := (*C.gossip_table)(result.object)
	defer C.gossip_table_free(table)
	rows := make([]row, C.gossip_table_len(table))
	var size C.size_t
	for at := range rows {
		for column := C.size_t(0); ; column++ {
			text := C.gossip_table_text(table, C.size_t(at), column, &size)
			if text == nil {
				break
			}
			rows[at].texts = append(rows[at].texts, C.GoStringN(text, C.int(size)))
		}
		rows[at].number = int64(C.gossip_table_number(table, C.size_t(at)))
	}
	return rows, failure(result)
}

// numbers returns the number of each row by its first text.
func numbers[T int64 | float64](rows []row, err error) (map[string]T, error) {
	if err != nil {
		return nil, err
	}
	found := make(map[string]T, len(rows))
	for _, row := range rows {
		found[row.texts[0]] = T(row.number)
	}
	return found, nil
}
