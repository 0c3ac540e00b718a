package main

import (
	"math/rand/v2"
	"strconv"
	"time"
)

// plan is a steady load of several writers. Writer w writes the value numbers from first+w*count,
// and overwrites its keys in turn.
type plan struct {
	first, count, keys int
	// own is the index of this member. The writers have the lowest indexes.
	own int
	// times has the arrival time of each value by writer, or 0. For this member's own values it
	// has the due times.
	times [][]int64
	// missing counts the keys of other writers whose final value has not arrived.
	missing int
}

func newPlan(first, writers, count, keys, own int) *plan {
	p := &plan{first: first, count: count, keys: min(keys, count), own: own}
	for writer := range writers {
		p.times = append(p.times, make([]int64, count))
		if writer != own {
			p.missing += p.keys
		}
	}
	return p
}

// arrive records a value. It ignores those of an earlier plan or burst, and this member's own.
func (p *plan) arrive(number int, at int64) {
	writer, index := (number-p.first)/p.count, (number-p.first)%p.count
	if number < p.first || writer == p.own || p.times[writer][index] != 0 {
		return
	}
	p.times[writer][index] = at
	if index >= p.count-p.keys {
		p.missing--
	}
}

// sample returns every stride-th time of a writer. A value that was overwritten on its way counts
// as arriving with its replacement.
func (p *plan) sample(writer, stride int) (sample []int64) {
	times := p.times[writer]
	for index := p.count - p.keys - 1; index >= 0; index-- {
		if times[index] == 0 {
			times[index] = times[index+p.keys]
		}
	}
	for index := 0; index < p.count; index += stride {
		sample = append(sample, times[index])
	}
	return sample
}

// poisson returns count random offsets within a duration, in ascending order.
func poisson(seed uint64, count int, duration int64) []int64 {
	random, sums, sum := rand.New(rand.NewPCG(seed, 0)), make([]float64, count), 0.0
	for index := range sums {
		sum += random.ExpFloat64()
		sums[index] = sum
	}
	sum += random.ExpFloat64()
	offsets := make([]int64, count)
	for index := range offsets {
		offsets[index] = int64(sums[index] / sum * float64(duration))
	}
	return offsets
}

// steady writes this member's part of the plan, and returns how late the last write has ended.
//
// The schedule does not depend on the system's speed, and values that are due together share a
// pipeline. A write is timed from when it was due, so a client that blocks is charged for the
// writes that wait behind it. Only the time by which this process oversleeps is left out.
func (m *member) steady(start, duration int64) (lateness int64) {
	store, p := m.system.(store), m.plan
	var due, woke int64
	for index, offset := range poisson(uint64(p.own), p.count, duration) {
		due = start + offset
		if due > now() {
			store.submit()
		}
		key := prefix + m.id + "." + strconv.Itoa(index%p.keys)
		value := m.value(p.first + p.own*p.count + index)
		if wait := due - now(); wait > 0 {
			time.Sleep(time.Duration(wait))
			woke = now()
		}
		p.times[p.own][index] = max(due, woke)
		store.setLater(key, value)
	}
	store.flush()
	return now() - due
}
