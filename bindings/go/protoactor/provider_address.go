package protoactor

import (
	"context"
	"fmt"
	"slices"

	"github.com/asynkron/protoactor-go/cluster"

	clustergossip "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

// addressCheck detects running members that advertise the address of this member's remote.
//
// For example, the containers A and B both bind 0.0.0.0:4712. Each lists only itself for that
// address, and so activates every actor.
type addressCheck struct {
	node    *clustergossip.Node
	cluster *cluster.Cluster
	// The sequence number of this member's entry.
	announcement uint64
	// A conflict is an error only in the first roster.
	hasStarted bool
	known      []string
}

// run logs each conflict once. It waits only if a conflict would fail the start.
func (a *addressCheck) run(ctx context.Context, roster clustergossip.Roster) error {
	var own string
	holders := map[string][]string{}
	for _, entry := range roster.Entries {
		if member := announced(entry); member == nil {
			continue
		} else if member.Id == a.cluster.ActorSystem.ID {
			own = member.Address()
		} else {
			holders[member.Address()] = append(holders[member.Address()], member.Id)
		}
	}
	added := slices.DeleteFunc(slices.Clone(holders[own]), func(id string) bool {
		return slices.Contains(a.known, id)
	})
	mustFail := !a.hasStarted
	a.known, a.hasStarted = holders[own], true
	if len(added) == 0 {
		return nil
	}
	if mustFail {
		return a.report(ctx, own, added)
	}
	// It logs a conflict itself, and the wait for the next roster reports any other error.
	go func() { _ = a.report(context.Background(), own, added) }()
	return nil
}

func (a *addressCheck) report(ctx context.Context, address string, rivals []string) error {
	// With roster_rule=local, a crashed predecessor is still listed after a restart. It cannot
	// acknowledge the announcement, so it is gone when this wait ends.
	if err := a.node.WaitHeld(ctx, a.announcement, clustergossip.HeldByPresent()); err != nil {
		return err
	}
	members, err := a.node.Members()
	for _, member := range members {
		if slices.Contains(rivals, member.ID) {
			err = fmt.Errorf("protoactor: this member and the member at %s both advertise %s, so "+
				"each would activate every actor; bind or advertise the remote at this host's "+
				"own address: %w", member.Address, address, clustergossip.ErrBadSetting)
			a.cluster.Logger().Error("Address conflict", "error", err)
			break
		}
	}
	return err
}
