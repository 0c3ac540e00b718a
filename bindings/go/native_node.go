//go:build cgo

package clustergossip

// Calls that open, describe and end a node.

// #include "shim.h"
import "C"

import (
	"strings"
	"time"
	"unsafe"
)

// source lays settings over those that a configuration has.
type source func(config C.gossip_config) error

func (s setting) apply(config C.gossip_config) error {
	name, value, free, err := cPair(s.name, s.value)
	if err != nil {
		return err
	}
	defer free()
	var buf errbuf
	return buf.check(C.gossip_config_set(config, name, value, &buf[0], C.GOSSIP_ERRBUF))
}

func readFile(path string) source {
	return func(config C.gossip_config) error {
		cPath, err := cText("the path", path)
		if err != nil {
			return err
		}
		defer C.free(unsafe.Pointer(cPath))
		var buf errbuf
		return buf.check(C.gossip_config_read_file(config, cPath, &buf[0], C.GOSSIP_ERRBUF))
	}
}

// readEnv takes Go's copy of the environment, because os.Setenv may change that of C meanwhile.
func readEnv(variables []string) source {
	return func(config C.gossip_config) error {
		// Never empty, because nil stands for the environment of C.
		text := strings.Join(variables, "\x00") + "\x00"
		var buf errbuf
		return buf.check(C.gossip_config_read_env(config, chars(text), C.size_t(len(text)), &buf[0],
			C.GOSSIP_ERRBUF))
	}
}

func openNode(sources []source) (uint64, error) {
	var buf errbuf
	var config C.gossip_config
	if err := check(Status(C.gossip_config_new(&config))); err != nil {
		return 0, err
	}
	defer C.gossip_config_free(config)
	for _, apply := range sources {
		if err := apply(config); err != nil {
			return 0, err
		}
	}
	var node C.gossip_node
	err := buf.check(C.gossip_open(config, &node, &buf[0], C.GOSSIP_ERRBUF))
	return uint64(node.id), err
}

func openNodeText(settings string) (uint64, error) {
	text, err := cText("the settings", settings)
	if err != nil {
		return 0, err
	}
	defer C.free(unsafe.Pointer(text))
	var buf errbuf
	var node C.gossip_node
	err = buf.check(C.gossip_open_text(text, &node, &buf[0], C.GOSSIP_ERRBUF))
	return uint64(node.id), err
}

// nodeID is the id of a node in the library. Ids are never reused, so a stale id causes an error
// and no harm.
type nodeID uint64

func (n nodeID) c() C.gossip_node {
	return C.gossip_node{id: C.uint64_t(n)}
}

func (n nodeID) reconfigure(name, value string) error {
	cName, cValue, free, err := cPair(name, value)
	if err != nil {
		return err
	}
	defer free()
	var buf errbuf
	return buf.check(C.gossip_reconfigure(n.c(), cName, cValue, &buf[0], C.GOSSIP_ERRBUF))
}

func (n nodeID) setting(name string) ([]byte, error) {
	cName, err := cText("a setting's name", name)
	if err != nil {
		return nil, err
	}
	defer C.free(unsafe.Pointer(cName))
	// Suggests similar names if there is no such setting.
	var index C.size_t
	var buf errbuf
	found := C.gossip_setting_find(cName, &index, &buf[0], C.GOSSIP_ERRBUF)
	if err := buf.check(found); err != nil {
		return nil, err
	}
	var bytes *C.gossip_bytes
	status := C.gossip_setting_get(n.c(), cName, &bytes)
	return takeBytes(bytes, status)
}

func (n nodeID) describe() ([]byte, error) {
	var bytes *C.gossip_bytes
	status := C.gossip_describe(n.c(), &bytes)
	return takeBytes(bytes, status)
}

func (n nodeID) snapshot(format int32) ([]byte, error) {
	var bytes *C.gossip_bytes
	status := C.gossip_snapshot(n.c(), C.int32_t(format), &bytes)
	return takeBytes(bytes, status)
}

func (n nodeID) offsets() ([]byte, error) {
	var bytes *C.gossip_bytes
	status := C.gossip_offsets(n.c(), &bytes)
	return takeBytes(bytes, status)
}

func (n nodeID) metrics(format int32) ([]byte, error) {
	var bytes *C.gossip_bytes
	status := C.gossip_metrics(n.c(), C.int32_t(format), &bytes)
	return takeBytes(bytes, status)
}

// ---- state of the node, waiting, ending: with a timeout of 0, waiting functions return at once

func (n nodeID) state() (NodeState, error) {
	var state C.int32_t
	err := check(Status(C.gossip_state(n.c(), &state)))
	return NodeState(state), err
}

func (n nodeID) isSynced() (bool, error) {
	var isSynced C.int32_t
	err := check(Status(C.gossip_is_synced(n.c(), &isSynced)))
	return isSynced != 0, err
}

func (n nodeID) membersThere(alive int) Status {
	return Status(C.gossip_wait_for_members(n.c(), C.size_t(alive), 0))
}

func (n nodeID) synced() Status {
	return Status(C.gossip_wait_synced(n.c(), 0))
}

func (n nodeID) topologyChanged(version uint64) Status {
	return Status(C.gossip_wait_topology(n.c(), C.uint64_t(version), 0))
}

// leave announces the departure, unless it was announced before, and returns statusOK if enough
// members have acknowledged it.
func (n nodeID) leave() Status {
	return Status(C.gossip_leave(n.c(), 0))
}

// Waits that explain explains.
const (
	waitMembers  = C.GOSSIP_WAIT_MEMBERS
	waitSynced   = C.GOSSIP_WAIT_SYNCED
	waitLeft     = C.GOSSIP_WAIT_LEFT
	waitTopology = C.GOSSIP_WAIT_TOPOLOGY
)

// explain returns the error of a wait that has ended after waited, with what is missing; nil if the
// wait would succeed now.
func (n nodeID) explain(wait int32, alive int, waited time.Duration) error {
	var buf errbuf
	return buf.check(C.gossip_wait_explain(n.c(), C.int32_t(wait), C.size_t(alive),
		C.int64_t(waited.Milliseconds()), &buf[0], C.GOSSIP_ERRBUF))
}

func (n nodeID) close() error {
	return check(Status(C.gossip_close(n.c())))
}

// abandon leaves the cluster and closes the node, without waiting.
func (n nodeID) abandon() {
	C.gossip_leave_nowait(n.c())
	C.gossip_close_nowait(n.c())
}
