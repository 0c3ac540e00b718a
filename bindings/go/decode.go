//go:build cgo

package clustergossip

// Reads packed lists (docs/protocol/packed.md). packed.go has the layout of a record, and calls the
// conversions here.

import (
	"errors"
	"math"
	"strings"
	"time"
)

var errRecord = errors.New("clustergossip: the library returned a malformed packed record")

// texts are the expected texts of an entry. A text that matches needs no copy.
type texts struct {
	member, key, typeURL string
}

// same returns text as a string, without a copy if it equals known.
func same(text []byte, known string) string {
	if string(text) == known {
		return known
	}
	return string(text)
}

func milliseconds(n int64) time.Duration {
	return time.Duration(min(n, math.MaxInt64/int64(time.Millisecond))) * time.Millisecond
}

// microseconds returns -1 for no duration.
func microseconds(n int64) time.Duration {
	return max(time.Duration(n)*time.Microsecond, -1)
}

func readTags(lines []byte) map[string]string {
	tags := map[string]string{}
	for line := range strings.SplitSeq(string(lines), "\n") {
		if name, value, found := strings.Cut(line, "="); found {
			tags[name] = value
		}
	}
	return tags
}

// copyOf copies the bytes of a value. It returns nil if the record has no value.
func (r *record) copyOf(value []byte) []byte {
	if r.valueKind() == valueNone {
		return nil
	}
	return append(make([]byte, 0, len(value)), value...)
}

// valueOf returns the value of the record. It shares the memory of the entry's Raw and TypeURL.
func (r *record) valueOf(entry *Entry) (Value, error) {
	switch r.valueKind() {
	case valueNone:
		return nil, nil
	case valueBytes:
		return Bytes(entry.Raw), nil
	case valueText:
		start, length := uint64(r.plainOff()), uint64(r.number())
		if size := uint64(len(r.value)); start > size || length > size-start {
			return nil, errRecord
		}
		return Text(r.value[start : start+length]), nil
	case valueBool:
		return Bool(r.number() != 0), nil
	case valueInt:
		return Int(r.number()), nil
	case valueDouble:
		return Float(math.Float64frombits(uint64(r.number()))), nil
	case valueJSON:
		return JSON(entry.Raw), nil
	default:
		return Message{TypeURL: entry.TypeURL, Bytes: entry.Raw}, nil
	}
}

// count returns the number of records in a list. It checks only their sizes.
func count(list []byte) (n int, err error) {
	for ; len(list) >= headMin; n++ {
		size := uint64((&record{fields: (*[headMin]byte)(list)}).size())
		if size < headMin || size > uint64(len(list)) {
			break
		}
		list = list[size:]
	}
	if len(list) > 0 {
		return 0, errRecord
	}
	return n, nil
}

func readEntries(list []byte, known texts) ([]Entry, error) {
	var r record
	n, err := count(list)
	entries := make([]Entry, n)
	for i := 0; i < n && err == nil; i++ {
		if list, err = r.read(list); err == nil {
			err = r.toEntry(&entries[i], &known)
			known = texts{entries[i].Member, entries[i].Key, entries[i].TypeURL}
		}
	}
	return orError(entries, err)
}

func readMembers(list []byte) ([]Member, error) {
	var r record
	n, err := count(list)
	members := make([]Member, n)
	for i := 0; i < n && err == nil; i++ {
		if list, err = r.read(list); err == nil {
			err = r.toMember(&members[i], &texts{})
		}
	}
	return orError(members, err)
}

// orError drops a list that is only partly decoded.
func orError[T any](list []T, err error) ([]T, error) {
	if err != nil {
		return nil, err
	}
	return list, nil
}

// changeReader decodes batches of changes.
type changeReader struct {
	// The texts of the last change, which the next one often repeats. A table of more texts costs
	// more than the copies that it saves.
	last texts
	held *heldBatch
}

// read decodes a list. The result uses the memory of spare if it fits, which must hold only zeros.
func (c *changeReader) read(list []byte, spare []Change) ([]Change, error) {
	var r record
	n, err := count(list)
	if cap(spare) < n {
		spare = make([]Change, n)
	}
	changes := spare[:n]
	for i := 0; i < n && err == nil; i++ {
		if list, err = r.read(list); err == nil {
			err = c.change(&r, &changes[i])
		}
	}
	return orError(changes, err)
}

func (c *changeReader) change(r *record, out *Change) (err error) {
	if Kind(r.kind())&KindMembers != 0 {
		out.Info = new(Member)
		err = r.toMember(out.Info, &c.last)
		c.last.member = out.Info.ID
		// These were the member's name and address.
		r.key, r.text = nil, nil
	} else if Kind(r.kind()) == KindTopology {
		out.topology, err = readTopology(r)
	}
	if err == nil {
		err = r.toChange(out, &c.last)
		c.last = texts{out.Member, out.Key, out.TypeURL}
	}
	if out.Kind != KindAppended && out.Kind != KindMessage {
		out.Gap = false
	}
	if out.Info != nil {
		out.Code = 0 // It was IsSelf.
	}
	return err
}
