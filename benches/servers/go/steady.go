package main

import (
	"math/rand/v2"
	"strconv"
	"time"
)

// Number of keys that each writer of a steady load cycles through.
const steadyKeys = 2000

// steady writes count values at random times, on average one per gap, and returns the time of each
// write. The schedule does not depend on the system's speed: values that are due together share a
// pipeline.
func (m *member) steady(first, count int, gap time.Duration) (times []int64) {
	store := m.system.(store)
	schedule := rand.New(rand.NewPCG(uint64(first), 0))
	due := time.Now()
	for number := first; number < first+count; number++ {
		due = due.Add(time.Duration(schedule.ExpFloat64() * float64(gap)))
		if time.Until(due) > 0 {
			store.submit()
			time.Sleep(time.Until(due))
		}
		key := prefix + m.id + "." + strconv.Itoa(number%steadyKeys)
		value := m.value(number)
		times = append(times, now())
		store.setLater(key, value)
	}
	store.flush()
	return times
}
