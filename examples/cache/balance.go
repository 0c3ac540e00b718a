package main

// Moves copies to their owners. The library names the owners, and moves no data.

import (
	"context"
	"errors"
	"fmt"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

// Pause between two passes over the copies, so that many changes cause one pass.
const balancePause = 100 * time.Millisecond

// follow asks for a pass after each change of the owners. It returns why no more changes come.
func (c *cache) follow(changes *cg.Subscription) error {
	for {
		if _, err := changes.Take(context.Background()); err != nil {
			return err
		}
		c.unbalanced.Store(true)
	}
}

// balanceUntil keeps the copies at their owners until the context is done, or an error arrives.
func (c *cache) balanceUntil(ctx context.Context, ended <-chan error) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case err := <-ended:
			return err
		case <-time.After(balancePause):
		}
		if c.unbalanced.Swap(false) && c.balance(ctx) != nil {
			c.unbalanced.Store(true)
		}
	}
}

// balance sends each copy whose owners have changed to all of them. It drops a copy that this
// member does not own only when they have taken it.
func (c *cache) balance(ctx context.Context) error {
	waiting := 0
	for key, held := range c.copies.all() {
		owners, err := c.node.Owners(key, placement...)
		if err != nil {
			return err
		}
		var lives string
		var others []cg.Member
		for _, owner := range owners {
			// A member that has restarted has the same id, but no copies.
			lives += fmt.Sprintln(owner.ID, owner.Generation)
			if !owner.IsSelf {
				others = append(others, owner)
			}
		}
		switch {
		case lives == held.sentTo:
		case !c.send(ctx, others, key, held.value):
			waiting++
		case len(others) == len(owners):
			c.copies.drop(key)
		default:
			c.copies.markSent(key, lives)
		}
	}
	if waiting > 0 {
		return fmt.Errorf("%d copies have not reached all their owners", waiting)
	}
	return nil
}

// drain gives up all keys and hands over the copies. The member still answers meanwhile.
func (c *cache) drain(patience time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := c.node.Reconfigure(cg.Config{"weight": 0}); err != nil {
		return err
	}
	for {
		switch err := c.balance(ctx); {
		case errors.Is(err, cg.ErrNotReady):
			return nil // No member is left to take them.
		case err == nil && len(c.copies.all()) == 0:
			return nil
		case ctx.Err() != nil:
			return fmt.Errorf("draining: %w", errors.Join(ctx.Err(), err))
		}
		time.Sleep(balancePause)
	}
}
