package protoactor

import (
	"math"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/cluster"

	clustergossip "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

// Time between a removal and the next addition. Proto.Actor closes the connection to a removed
// member in the background, which would hit a newcomer at the same address.
const removalPause = 200 * time.Millisecond

// announcement has the address and the kinds of a member's actors. C# writes the same JSON.
type announcement struct {
	Host  string   `json:"host"`
	Port  int32    `json:"port"`
	Kinds []string `json:"kinds"`
}

// memberList passes rosters to the member list of Proto.Actor.
type memberList struct {
	cluster   *cluster.Cluster
	version   uint64
	passed    cluster.Members
	removedAt time.Time
	// Nil for a client, which advertises no address.
	addresses *addressCheck
}

func (l *memberList) update(roster clustergossip.Roster) {
	members := l.membersOf(roster)
	kept := slices.DeleteFunc(slices.Clone(l.passed), func(member *cluster.Member) bool {
		return !slices.Contains(members, member)
	})
	if len(kept) < len(l.passed) {
		l.cluster.MemberList.UpdateClusterTopology(kept)
		l.removedAt = time.Now()
	}
	if len(kept) < len(members) {
		time.Sleep(removalPause - time.Since(l.removedAt))
		l.cluster.MemberList.UpdateClusterTopology(slices.Clone(members))
	}
	l.version, l.passed = roster.Version, members
}

// membersOf returns one member for each address: this one, or else the one that started last.
func (l *memberList) membersOf(roster clustergossip.Roster) cluster.Members {
	known := cluster.MembersToMap(l.passed)
	var members cluster.Members
	holders := map[string]*cluster.Member{}
	ranks := map[string]uint64{}
	for _, entry := range roster.Entries {
		// A member keeps its first announcement, because Proto.Actor blocks a missing member.
		member := known[entry.Member]
		if member == nil {
			member = announced(entry)
		}
		if member == nil {
			continue
		}
		members = append(members, member)
		rank := entry.Generation
		if member.Id == l.cluster.ActorSystem.ID {
			rank = math.MaxUint64
		}
		if address := member.Address(); rank >= ranks[address] {
			holders[address], ranks[address] = member, rank
		}
	}
	return slices.DeleteFunc(members, func(member *cluster.Member) bool {
		return holders[member.Address()] != member
	})
}

// announced returns the member that an entry announces; nil if the entry is no announcement.
func announced(entry clustergossip.Entry) *cluster.Member {
	var found announcement
	value, isJSON := entry.Value.(clustergossip.JSON)
	if !isJSON || value.Into(&found) != nil ||
		found.Host == "" || found.Port < 1 || found.Port > math.MaxUint16 {
		return nil
	}
	return &cluster.Member{Id: entry.Member, Host: found.Host, Port: found.Port, Kinds: found.Kinds}
}
