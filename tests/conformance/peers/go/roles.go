package main

// The commands for owners and leaders.

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

// seat is a node under the name of an election.
type seat struct {
	node *cg.Node
	name string
}

// term is a call of Leading whose work waits for the command "resign".
type term struct {
	lead     *cg.Lead
	resign   chan struct{}
	resigned chan error
}

var terms = map[seat]term{}

func owners(node *cg.Node, key string, options ...cg.OwnerOption) (string, error) {
	members, err := node.Owners(key, options...)
	var ids []string
	for _, member := range members {
		ids = append(ids, encode(member.ID))
	}
	return orElse(strings.Join(ids, " "), "none"), err
}

func rank(node *cg.Node, key string, count int, tag, spread string) (string, error) {
	options := []cg.OwnerOption{cg.Replicas(count)}
	if tag != "" {
		options = append(options, cg.Tagged(tag))
	}
	if spread == "zones" {
		options = append(options, cg.OverZones())
	}
	ids, idsErr := owners(node, key, options...)
	place, placeErr := node.OwnerPlace(key, options...)
	owns, ownsErr := node.Owns(key, options...)
	return fmt.Sprint(ids, " ", place, " ", owns), errors.Join(idsErr, placeErr, ownsErr)
}

func lead(node *cg.Node, name string, quorum int) error {
	begun := make(chan *cg.Lead)
	t := term{resign: make(chan struct{}), resigned: make(chan error, 1)}
	work := func(_ context.Context, lead *cg.Lead) error {
		begun <- lead
		<-t.resign
		return nil
	}
	options := cg.LeaderOptions{Quorum: quorum, Lease: 500 * time.Millisecond}
	if quorum == 0 {
		options.Quorum = cg.QuorumNone
	}
	go func() { t.resigned <- node.Leading(ctx, name, options, work) }()
	select {
	case t.lead = <-begun:
		terms[seat{node, name}] = t
		return nil
	case err := <-t.resigned:
		return err
	}
}

func leads(node *cg.Node, name string) bool {
	t, found := terms[seat{node, name}]
	return found && t.lead.Left() > 0
}

// resign keeps the term, so that "leads" asks the binding afterwards too.
func resign(node *cg.Node, name string) error {
	t := terms[seat{node, name}]
	close(t.resign)
	return <-t.resigned
}

func leader(node *cg.Node, name string) (string, error) {
	member, found, err := node.Leader(name)
	if !found {
		return "none", err
	}
	return encode(member.ID), nil
}
