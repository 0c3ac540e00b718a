package capi

// #include "cluster_gossip.h"
import "C"

import "time"

// QuorumAuto converts to GOSSIP_QUORUM_AUTO, the largest size_t.
const QuorumAuto = -1

// Candidacy is the watch of a node that stands as a candidate.
type Candidacy struct{ handle C.gossip_watch }

// Stand makes the node a candidate. A lease of 0 is the default one.
func (n Node) Stand(name string, quorum int, lease time.Duration) Candidacy {
	var c Candidacy
	var e errbuf
	e.check(C.gossip_watch_leader(n.handle, chars(name), C.size_t(len(name)), C.size_t(quorum),
		C.int32_t(lease.Milliseconds()), &c.handle, &e[0], errbufLen))
	return c
}

// Wait returns when the node leads, or after the timeout.
func (c Candidacy) Wait(timeout time.Duration) {
	status := C.gossip_watch_wait(c.handle, 0, C.int32_t(timeout.Milliseconds()), nil, nil, 0)
	if status != C.GOSSIP_ERR_TIMEOUT {
		check(status)
	}
}

// Leads returns the term and the time for which the node surely leads; 0 if it does not.
func (c Candidacy) Leads() (uint64, time.Duration) {
	var term C.uint64_t
	var leftMs C.int64_t
	check(C.gossip_leads(c.handle, &term, &leftMs))
	return uint64(term), time.Duration(leftMs) * time.Millisecond
}

// Resign ends the candidacy.
func (c Candidacy) Resign() { check(C.gossip_watch_free(c.handle)) }
