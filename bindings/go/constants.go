//go:build cgo

package clustergossip

// #include <cluster_gossip.h>
import "C"

import (
	"fmt"
	"strings"
)

// ABIVersion is the version of the library's interface for which this package was compiled.
const ABIVersion = C.GOSSIP_ABI_VERSION

// Kind is the kind of a [Change], or in a [Filter] a mask of kinds.
type Kind uint32

// String returns the name, as "EntryChanged"; for a mask, the names separated by |.
func (k Kind) String() string {
	var names []string
	rest := k
	for bit := Kind(1); bit != 0; bit <<= 1 {
		if name, known := kindNames[bit]; known && k&bit != 0 {
			names = append(names, name)
			rest &^= bit
		}
	}
	if rest != 0 || k == 0 {
		names = append(names, fmt.Sprintf("Kind(%#x)", uint32(rest)))
	}
	return strings.Join(names, "|")
}

// MemberStatus is the status of a member, as a node sees it.
type MemberStatus int32

// String returns the status in a word, as "alive".
func (s MemberStatus) String() string {
	if name, known := memberStatusNames[s]; known {
		return name
	}
	return fmt.Sprintf("MemberStatus(%d)", int32(s))
}

// NodeState is the state of a node in its cluster.
type NodeState int32

// String returns the state in a word, as "starting".
func (s NodeState) String() string {
	if name, known := nodeStateNames[s]; known {
		return name
	}
	return fmt.Sprintf("NodeState(%d)", int32(s))
}

// Merge is how the values of all members under a key are merged.
type Merge int32

// String returns the name in a word, as "max".
func (m Merge) String() string {
	if name, known := mergeNames[m]; known {
		return name
	}
	return fmt.Sprintf("Merge(%d)", int32(m))
}

// ConsensusChange is what has happened to the agreement of all members.
type ConsensusChange int32

// String returns the change in a word, as "reached".
func (c ConsensusChange) String() string {
	if name, known := consensusChangeNames[c]; known {
		return name
	}
	return fmt.Sprintf("ConsensusChange(%d)", int32(c))
}

// ViewChange is what has happened to an entry of a view.
type ViewChange int32

// String returns the change in a word, as "added".
func (c ViewChange) String() string {
	if name, known := viewChangeNames[c]; known {
		return name
	}
	return fmt.Sprintf("ViewChange(%d)", int32(c))
}

// The library's kinds of value and levels of log lines. They are not exported, because Go programs
// use the types of [Value] and the levels of slog.
const (
	valueNone   = C.GOSSIP_VALUE_NONE
	valueBytes  = C.GOSSIP_VALUE_BYTES
	valueText   = C.GOSSIP_VALUE_TEXT
	valueBool   = C.GOSSIP_VALUE_BOOL
	valueInt    = C.GOSSIP_VALUE_INT
	valueDouble = C.GOSSIP_VALUE_DOUBLE
	valueJSON   = C.GOSSIP_VALUE_JSON

	heldMajority = C.GOSSIP_HELD_MAJORITY

	logError = C.GOSSIP_LOG_ERROR
	logWarn  = C.GOSSIP_LOG_WARN
	logInfo  = C.GOSSIP_LOG_INFO
	logDebug = C.GOSSIP_LOG_DEBUG
	logTrace = C.GOSSIP_LOG_TRACE
)
