package main

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// blocked is a client whose first write does not return until the schedule has ended.
type blocked struct {
	system
	store
	until int64
}

func (b *blocked) setLater(string, []byte) { time.Sleep(time.Duration(b.until - now())) }
func (b *blocked) submit()                 {}
func (b *blocked) flush()                  {}

func TestWritesBehindABlockedClientAreTimedFromWhenTheyWereDue(t *testing.T) {
	const count, duration = 50, int64(10 * time.Millisecond)
	// With a start in the past, the member never sleeps.
	start := now() - 2*duration
	client := &blocked{until: now() + duration}
	m := &member{system: client, size: 8, random: rand.NewChaCha8([32]byte{})}
	m.plan = newPlan(0, 1, count, count, 0)
	if lateness := m.steady(start, duration); lateness < 2*duration {
		t.Errorf("the last write is only %d ns late", lateness)
	}
	for index, offset := range poisson(0, count, duration) {
		if got := m.plan.times[0][index]; got != start+offset {
			t.Errorf("write %d is timed from %d ns after it was due", index, got-start-offset)
		}
	}
}

func TestOnlyAnOverwrittenValueMayBeSkipped(t *testing.T) {
	p := newPlan(100, 2, 4, 2, 0)
	for _, number := range []int{7, 103, 106, 106} {
		p.arrive(number, int64(number))
	}
	if got := p.sample(1, 1); p.missing != 1 || !slices.Equal(got, []int64{106, 0, 106, 0}) {
		t.Errorf("times %v, with %d keys missing", got, p.missing)
	}
}
