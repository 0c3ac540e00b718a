package outside

import (
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"outside/lab"
)

type step struct {
	isRelease bool
	life      int
	term      uint64
}

// lockState has the last holder, and its term.
type lockState struct {
	isHeld bool
	life   int
	term   uint64
}

// lock is a mutex. With isFenced, each new holder needs a higher term. The last holder may
// continue in its term, because a pause can hide a renewal from it.
func lock(isFenced bool) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return lockState{} },
		Step: func(before, input, _ any) (bool, any) {
			state, s := before.(lockState), input.(step)
			isSame := s.life == state.life && s.term == state.term
			after := lockState{!s.isRelease, s.life, s.term}
			if s.isRelease {
				return state.isHeld && isSame, after
			}
			return !state.isHeld && (!isFenced || isSame || s.term > state.term), after
		},
	}
}

func operations(history lab.History) (all []porcupine.Operation) {
	for _, h := range history {
		all = append(all,
			porcupine.Operation{ClientId: h.Host, Input: step{false, h.Life, h.Term},
				Call: int64(h.Called), Return: int64(h.From)},
			porcupine.Operation{ClientId: h.Host, Input: step{true, h.Life, h.Term},
				Call: int64(h.Until), Return: int64(h.Until)})
	}
	return all
}

// fault names the rule that a history breaks, or is empty.
func fault(history lab.History) string {
	switch {
	case !porcupine.CheckOperations(lock(false), operations(history)):
		return "overlap"
	case !porcupine.CheckOperations(lock(true), operations(history)):
		return "term"
	}
	return ""
}

func TestLockTellsGoodHistoriesFromBad(t *testing.T) {
	type line struct {
		life                    int
		term                    uint64
		called, returned, until time.Duration
	}
	for name, c := range map[string]struct {
		fault string
		lines []line
	}{
		"in turns":   {"", []line{{1, 5, 0, 1, 10}, {2, 6, 11, 12, 20}}},
		"overlap":    {"overlap", []line{{1, 5, 0, 1, 10}, {2, 6, 8, 9, 20}}},
		"within":     {"overlap", []line{{1, 5, 0, 1, 10}, {2, 6, 3, 4, 5}}},
		"renewed":    {"overlap", []line{{1, 5, 0, 1, 9}, {1, 5, 3, 4, 15}, {2, 6, 11, 12, 20}}},
		"shortened":  {"overlap", []line{{1, 5, 0, 1, 15}, {1, 5, 3, 4, 9}, {2, 6, 11, 12, 20}}},
		"resigned":   {"", []line{{1, 5, 0, 1, 10}, {1, 0, 0, 0, 7}, {2, 6, 8, 9, 20}}},
		"late":       {"overlap", []line{{1, 5, 0, 1, 10}, {1, 0, 0, 0, 8}, {2, 6, 6, 7, 20}}},
		"paused":     {"", []line{{1, 5, 0, 15, 10}, {2, 6, 11, 12, 20}}},
		"continued":  {"", []line{{1, 5, 0, 1, 10}, {1, 5, 12, 13, 20}}},
		"same term":  {"term", []line{{1, 5, 0, 1, 10}, {2, 5, 11, 12, 20}}},
		"lower term": {"term", []line{{1, 5, 0, 1, 10}, {2, 4, 11, 12, 20}}},
		"old term":   {"term", []line{{1, 5, 0, 1, 2}, {2, 6, 3, 4, 5}, {1, 5, 6, 7, 8}}},
	} {
		var history lab.History
		for _, l := range c.lines {
			history.Add(l.life, l.life,
				lab.Report{Term: l.term, Called: l.called, Returned: l.returned, Until: l.until})
		}
		if got := fault(history); got != c.fault {
			t.Errorf("%s: the fault is %q, not %q", name, got, c.fault)
		}
	}
}
