//go:build cgo

package clustergossip

// Calls about members: their records, bans and statistics.

// #include "shim.h"
import "C"

import "unsafe"

func (n nodeID) members(flags uint32) ([]Member, error) {
	var members *C.gossip_members
	status := C.gossip_members_get(n.c(), C.uint32_t(flags), &members)
	return takeMembers(C.shim_members(status, members))
}

func (n nodeID) self() (Member, error) {
	var members *C.gossip_members
	status := C.gossip_self(n.c(), &members)
	found, err := takeMembers(C.shim_members(status, members))
	if err != nil {
		return Member{}, err
	}
	return found[0], nil
}

func (n nodeID) topology() (*Topology, error) {
	var topology *C.gossip_topology
	if err := check(Status(C.gossip_topology_get(n.c(), &topology))); err != nil {
		return nil, err
	}
	defer C.gossip_topology_free(topology)
	var size C.size_t
	list := C.gossip_topology_packed(topology, &size)
	if list == nil {
		return nil, newError(ErrNoResources, "")
	}
	r, p, _, err := next(unsafe.Slice((*byte)(list), size))
	if err != nil {
		return nil, err
	}
	return readTopology(r, &p)
}

func takeMembers(list C.shim_list) ([]Member, error) {
	if list.status != C.GOSSIP_OK {
		return nil, newError(Status(list.status), "")
	}
	defer C.gossip_members_free((*C.gossip_members)(list.list))
	return readMembers(packed(list))
}

// ---- bans, statistics

// named makes a call that takes a text and an errbuf. Errors call the text by the name in `what`.
func (n nodeID) named(what, text string,
	call func(text *C.char, buf *C.char) C.gossip_status) error {
	cText, err := cText(what, text)
	if err != nil {
		return err
	}
	defer C.free(unsafe.Pointer(cText))
	var buf errbuf
	return buf.check(call(cText, &buf[0]))
}

func (n nodeID) ban(member, reason string, durationMS int64) error {
	why, err := cText("the reason", reason)
	if err != nil {
		return err
	}
	defer C.free(unsafe.Pointer(why))
	return n.named("the member's id", member, func(id, buf *C.char) C.gossip_status {
		return C.gossip_ban_with(n.c(), id, why, C.int64_t(durationMS), buf, C.GOSSIP_ERRBUF)
	})
}

func (n nodeID) forget(member string) error {
	return n.named("the member's id", member, func(id, buf *C.char) C.gossip_status {
		return C.gossip_forget(n.c(), id, buf, C.GOSSIP_ERRBUF)
	})
}

func (n nodeID) unban(member string) error {
	return n.named("the member's id", member, func(id, buf *C.char) C.gossip_status {
		return C.gossip_unban(n.c(), id, buf, C.GOSSIP_ERRBUF)
	})
}

func (n nodeID) bans() ([]byte, error) {
	var bytes *C.gossip_bytes
	status := C.gossip_bans(n.c(), &bytes)
	return takeBytes(bytes, status)
}

func (n nodeID) setStatistic(name string, value int64) error {
	return n.named("the statistic's name", name, func(name, buf *C.char) C.gossip_status {
		return C.gossip_statistic_set(n.c(), name, C.int64_t(value), buf, C.GOSSIP_ERRBUF)
	})
}

func (n nodeID) deleteStatistic(name string) error {
	return n.named("the statistic's name", name, func(name, buf *C.char) C.gossip_status {
		return C.gossip_statistic_delete(n.c(), name, buf, C.GOSSIP_ERRBUF)
	})
}

// readStatistics decodes the value of a heartbeat. It returns false if the value is none.
func readStatistics(heartbeat []byte) (map[string]int64, bool) {
	var table *C.gossip_table
	data := unsafe.Pointer(unsafe.SliceData(heartbeat))
	if C.gossip_statistics_read(data, C.size_t(len(heartbeat)), &table) != C.GOSSIP_OK {
		return nil, false
	}
	defer C.gossip_table_free(table)
	statistics := map[string]int64{}
	for row := range C.gossip_table_len(table) {
		var size C.size_t
		name := C.gossip_table_text(table, row, 0, &size)
		statistics[C.GoStringN(name, C.int(size))] = int64(C.gossip_table_number(table, row))
	}
	return statistics, true
}
