//go:build cgo

package clustergossip

import (
	"encoding/binary"
	"errors"
	"math"
	"strings"
	"time"
)

// Entry is an entry of a member, as of the time it was read.
type Entry struct {
	// Member is the id of the owner, the member that writes the entry.
	Member string
	Key    string
	// Value is nil if the entry was deleted, except in the changes of a view.
	Value Value
	// TypeURL is empty for Bytes.
	TypeURL string
	// Raw is the value as members send it: for a Text, Bool, Int or Float its protobuf encoding. It
	// shares memory with a Value of type Bytes, JSON or Message.
	Raw []byte
	// Seq is the sequence number. It starts at 1 in each life of the owner. For an entry of a
	// journal it is the position.
	Seq        uint64
	Generation uint64
	// Age is the time between the arrival of the entry at this node (or its set) and the read, in
	// whole milliseconds.
	Age          time.Duration
	MemberStatus MemberStatus
	// Gap is true if entries before this one are missing, because they have left their journal
	// or never arrived.
	Gap bool
}

// Member is a member of the cluster, as this node saw it when it was read.
type Member struct {
	ID         string
	Generation uint64
	// Address is the address at which other members reach the member, as "10.0.0.7:4711" or
	// "[::1]:4711".
	Address string
	Status  MemberStatus
	// IsSelf is true for the node from which the member was read.
	IsSelf bool
	// StatusAge is the time for which this node has seen the member with its status.
	StatusAge time.Duration
	// RTT is the smoothed round-trip time to the member; negative if none was measured.
	RTT  time.Duration
	Tags map[string]string
	// Name is the member's name for people, as "db1/4242" (setting name). It is not unique, and may
	// be empty.
	Name string
}

// Change is a change that a subscription delivers. Kind determines which fields are set.
type Change struct {
	Kind Kind
	// Entry is the entry that has changed. Changes of members set only Member, MemberStatus,
	// Generation and Age (time since the status changed). In log lines and warnings, Key is the
	// part of the library that writes them.
	Entry
	// Conflated is the number of changes that this one stands for, at least 1. Changes of one key
	// that were not taken in time become one change with the latest value.
	Conflated uint64
	// Code is a Status in warnings, a NodeState in KindNodeState, the library's level in log lines,
	// and the number of members in KindTopology.
	Code int32
	// Text is the text of a log line, a warning, a changed node state or a refused entry, and the
	// hash in KindTopology.
	Text string
	// Info is the member in changes of members, otherwise nil.
	Info *Member

	topology *Topology
}

// State returns the node's new state if Kind is KindNodeState, otherwise 0.
func (c *Change) State() NodeState {
	if c.Kind != KindNodeState {
		return 0
	}
	return NodeState(c.Code)
}

// View returns what happened to the entry in a view's changes of entries, otherwise 0.
func (c *Change) View() ViewChange {
	if c.Kind != KindEntryChanged && c.Kind != KindEntryDeleted {
		return 0
	}
	return ViewChange(c.Code)
}

// Offsets in bytes of the fields of a packed record; docs/protocol/packed.md has the format.
const (
	atHead       = 4
	atKind       = 8
	atStatus     = 12
	atConflated  = 40
	atSeq        = 48
	atGeneration = 56
	atAge        = 64
	atNumber     = 72
	atCode       = 80
	atValueKind  = 84
	atMemberLen  = 88
	atKeyLen     = 92
	atTypeURLLen = 96
	atValueLen   = 100
	atTextLen    = 104
	atPlainOff   = 108
	// Size in bytes of the head in ABI version 1. Later versions may have a longer one.
	headMin = 112
)

var errRecord = errors.New("clustergossip: a packed record of the library is malformed")

// record is one record of a packed list. It refers to the library's memory, so results are copies.
type record []byte

func (r record) u32(at int) uint32 { return binary.LittleEndian.Uint32(r[at:]) }
func (r record) u64(at int) uint64 { return binary.LittleEndian.Uint64(r[at:]) }
func (r record) len(at int) int    { return int(r.u32(at)) }

// parts are the texts that follow the head of a record.
type parts struct {
	member, key, typeURL, value, text []byte
}

// next splits a packed list into its first record, with the texts of that, and the rest.
func next(list []byte) (r record, p parts, rest []byte, err error) {
	if len(list) < headMin {
		return nil, parts{}, nil, errRecord
	}
	size, head := record(list).len(0), record(list).len(atHead)
	if head < headMin || size < head || size > len(list) {
		return nil, parts{}, nil, errRecord
	}
	r, rest = record(list[:size]), list[size:]
	// Each length is below 2^32, so the sum does not overflow.
	keyAt := uint64(head) + uint64(r.u32(atMemberLen))
	typeURLAt := keyAt + uint64(r.u32(atKeyLen))
	valueAt := typeURLAt + uint64(r.u32(atTypeURLLen))
	textAt := valueAt + uint64(r.u32(atValueLen))
	end := textAt + uint64(r.u32(atTextLen))
	if end > uint64(size) {
		return nil, parts{}, nil, errRecord
	}
	return r, parts{r[head:keyAt], r[keyAt:typeURLAt], r[typeURLAt:valueAt], r[valueAt:textAt],
		r[textAt:end]}, rest, nil
}

// texts are the expected texts of an entry. A text that matches needs no copy.
type texts struct {
	member, key, typeURL string
}

// entry decodes the record into out.
func (r record) entry(p *parts, known texts, out *Entry) error {
	out.Member = same(p.member, known.member)
	out.Key = same(p.key, known.key)
	out.TypeURL = same(p.typeURL, known.typeURL)
	out.Seq = r.u64(atSeq)
	out.Generation = r.u64(atGeneration)
	out.Age = milliseconds(r.u64(atAge))
	out.MemberStatus = MemberStatus(r.u32(atStatus))
	kind := r.u32(atValueKind)
	if kind == valueNone {
		return nil
	}
	out.Raw = append(make([]byte, 0, len(p.value)), p.value...)
	number := r.u64(atNumber)
	switch kind {
	case valueBytes:
		out.Value = Bytes(out.Raw)
	case valueText:
		start := uint64(r.u32(atPlainOff))
		if size := uint64(len(p.value)); start > size || number > size-start {
			return errRecord
		}
		out.Value = Text(p.value[start : start+number])
	case valueBool:
		out.Value = Bool(number != 0)
	case valueInt:
		out.Value = Int(number)
	case valueDouble:
		out.Value = Float(math.Float64frombits(number))
	case valueJSON:
		out.Value = JSON(out.Raw)
	default:
		out.Value = Message{TypeURL: out.TypeURL, Bytes: out.Raw}
	}
	return nil
}

func (r record) member(p *parts, id string) Member {
	tags := map[string]string{}
	for line := range strings.SplitSeq(string(p.value), "\n") {
		if name, value, found := strings.Cut(line, "="); found {
			tags[name] = value
		}
	}
	rtt := time.Duration(-1)
	if microseconds := int64(r.u64(atNumber)); microseconds >= 0 {
		rtt = time.Duration(microseconds) * time.Microsecond
	}
	return Member{
		ID:         id,
		Generation: r.u64(atGeneration),
		Address:    string(p.text),
		Status:     MemberStatus(r.u32(atStatus)),
		IsSelf:     r.u32(atCode) == 1,
		StatusAge:  milliseconds(r.u64(atAge)),
		RTT:        rtt,
		Tags:       tags,
		Name:       string(p.key),
	}
}

// same returns text as a string, without a copy if it equals known.
func same(text []byte, known string) string {
	if string(text) == known {
		return known
	}
	return string(text)
}

func milliseconds(n uint64) time.Duration {
	return time.Duration(n) * time.Millisecond
}

func floatBits(f Float) uint64 {
	return math.Float64bits(float64(f))
}

// readEntry decodes a list of at most one entry.
func readEntry(list []byte, known texts) (entry Entry, found bool, err error) {
	if len(list) == 0 {
		return Entry{}, false, nil
	}
	r, p, _, err := next(list)
	if err == nil {
		err = r.entry(&p, known, &entry)
	}
	if err != nil {
		return Entry{}, false, err
	}
	return entry, true, nil
}

func readEntries(list []byte, known texts) ([]Entry, error) {
	entries := make([]Entry, 0, count(list))
	for len(list) > 0 {
		r, p, rest, err := next(list)
		if err != nil {
			return nil, err
		}
		entries = append(entries, Entry{})
		entry := &entries[len(entries)-1]
		if err := r.entry(&p, known, entry); err != nil {
			return nil, err
		}
		entry.Gap = r.u32(atCode) == 1
		known = texts{entry.Member, entry.Key, entry.TypeURL}
		list = rest
	}
	return entries, nil
}

// count returns the number of records. For a malformed list, it stops at the first bad record.
func count(list []byte) int {
	n := 0
	for len(list) >= headMin {
		size := record(list).len(0)
		if size < headMin || size > len(list) {
			break
		}
		list = list[size:]
		n++
	}
	return n
}

func readMembers(list []byte) ([]Member, error) {
	var members []Member
	for len(list) > 0 {
		r, p, rest, err := next(list)
		if err != nil {
			return nil, err
		}
		members = append(members, r.member(&p, string(p.member)))
		list = rest
	}
	return members, nil
}

// changeReader decodes batches of changes. It reuses the strings of member ids, keys and type URLs,
// because they repeat.
type changeReader struct {
	known map[string]string
	held  *heldBatch
}

// Maximum number of strings that a changeReader keeps. It then starts anew, so that its memory does
// not grow with the number of keys.
const knownTexts = 1024

func (c *changeReader) intern(text []byte) string {
	if found, there := c.known[string(text)]; there {
		return found
	}
	if c.known == nil || len(c.known) >= knownTexts {
		c.known = make(map[string]string)
	}
	s := string(text)
	c.known[s] = s
	return s
}

func (c *changeReader) read(list []byte) ([]Change, error) {
	changes := make([]Change, 0, count(list))
	for len(list) > 0 {
		r, p, rest, err := next(list)
		if err != nil {
			return nil, err
		}
		changes = append(changes, Change{
			Kind:      Kind(r.u32(atKind)),
			Conflated: r.u64(atConflated),
			Code:      int32(r.u32(atCode)),
		})
		change := &changes[len(changes)-1]
		known := texts{c.intern(p.member), c.intern(p.key), c.intern(p.typeURL)}
		if err := r.entry(&p, known, &change.Entry); err != nil {
			return nil, err
		}
		change.Gap = change.Kind == KindAppended && change.Code == 1
		if change.Kind&KindMembers != 0 {
			info := r.member(&p, change.Member)
			change.Info = &info
			// For members, the record's key is the Name of Info, and its code the IsSelf.
			change.Key, change.Code = "", 0
		} else if len(p.text) > 0 {
			change.Text = string(p.text)
		}
		if change.Kind == KindTopology {
			if change.topology, err = readTopology(r, &p); err != nil {
				return nil, err
			}
		}
		list = rest
	}
	return changes, nil
}
