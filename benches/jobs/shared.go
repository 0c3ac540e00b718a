package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"outside/capi"
)

const (
	sharers   = 100
	valueSize = 1024
	writes    = 11
	idleTime  = 4 * time.Second
)

// store is a cluster in this process.
type store struct {
	write func(member int, key, value string)
	has   func(member int, key string) bool
	// sent counts the payload of all members.
	sent func() float64
	poll time.Duration
}

func ourStore(nodes []capi.Node, isShared bool) store {
	return store{
		write: func(member int, key, value string) { nodes[member].Write(key, value, isShared) },
		has:   func(member int, key string) bool { return nodes[member].Has(key, isShared) },
		sent: func() float64 {
			return float64(total(nodes, "datagram_bytes_sent") + total(nodes, "message_bytes_sent"))
		},
		poll: 100 * time.Microsecond,
	}
}

func total(nodes []capi.Node, metric string) (sum int64) {
	for _, n := range nodes {
		sum += n.Metric(metric)
	}
	return sum
}

func until(what string, poll time.Duration, isDone func() bool) {
	for start := time.Now(); !isDone(); time.Sleep(poll) {
		if time.Since(start) > 2*time.Minute {
			panic("waited two minutes for " + what)
		}
	}
}

// idle returns the bytes that all members send in a second, after a burst has ended.
func (s store) idle() float64 {
	window := func(length time.Duration) float64 {
		start, before := time.Now(), s.sent()
		time.Sleep(length)
		return (s.sent() - before) / time.Since(start).Seconds()
	}
	// In B/s: several times the idle traffic of each library, and far below that of a burst.
	const quiet = 2000 * sharers
	until("a quiet cluster", 0, func() bool { return window(time.Second) < quiet })
	return window(idleTime)
}

// spread returns the milliseconds until all read a new value.
func (s store) spread(key string) float64 {
	value := make([]byte, valueSize)
	for i := range value {
		value[i] = byte('!' + rand.N(94))
	}
	start := time.Now()
	s.write(rand.N(sharers), key, string(value))
	for member := range sharers {
		until("a value", s.poll, func() bool { return s.has(member, key) })
	}
	return ms(time.Since(start))
}

// traffic returns the bytes of some writes, as a multiple of the minimum.
func (s store) traffic(idle float64, write func(key string)) float64 {
	start, before := time.Now(), s.sent()
	for i := range writes {
		write(fmt.Sprint("traffic-", i))
	}
	// Repeated sends end later than the last value arrives.
	time.Sleep(2 * time.Second)
	bytes := s.sent() - before - idle*time.Since(start).Seconds()
	return bytes / (writes * (sharers - 1) * valueSize)
}

func measureShared() []row {
	nodes := capi.Cluster(sharers, nil)
	entries, values := ourStore(nodes, false), ourStore(nodes, true)
	// The comparisons that follow the start take some seconds.
	time.Sleep(idleTime)
	idleWithout := values.idle()
	var sets, shares, theirs []float64
	// The first shared value makes each member announce that it can carry some.
	values.spread("first")
	time.Sleep(time.Second)
	for i := range 3 * writes {
		sets = append(sets, entries.spread(fmt.Sprint("set-", i)))
		time.Sleep(30 * time.Millisecond)
		shares = append(shares, values.spread(fmt.Sprint("share-", i)))
		time.Sleep(30 * time.Millisecond)
	}
	idle := values.idle()
	bytes := values.traffic(idle, func(key string) { values.spread(key) })
	capi.Close(nodes...)
	carried := inheritance()

	dskit, stop := dskitStore()
	defer stop()
	theirIdle := dskit.idle()
	theirBytes := dskit.traffic(theirIdle, func(key string) {
		theirs = append(theirs, dskit.spread(key))
	})
	return []row{
		figures("1 KiB readable at all, median, ms", sharers, median(shares), median(theirs)),
		figures("the same, maximum, ms", sharers, slices.Max(shares), slices.Max(theirs)),
		figures("the median, times that of `set`", sharers, median(shares)/median(sets)),
		figures("traffic for 1 KiB, times the minimum", sharers, bytes, theirBytes),
		figures("idle per member without values, B/s", sharers, idleWithout/sharers,
			theirIdle/sharers),
		figures("idle per member with values, B/s", sharers, idle/sharers),
		carried,
	}
}

// inheritance measures from the moment at which the first member knows of the writer's death.
func inheritance() row {
	const members, values = 20, 10_000
	nodes := capi.Cluster(members, nil)
	writer, heirs := nodes[0], nodes[1:]
	defer capi.Close(heirs...)
	for i := range values {
		writer.Write(fmt.Sprint("flag-", i), "on", true)
	}
	for _, heir := range heirs {
		until("all values", 50*time.Millisecond, func() bool {
			return heir.Count("flag-", true) == values
		})
	}
	capi.Close(writer)
	until("the death", time.Millisecond, func() bool {
		return slices.ContainsFunc(heirs, func(n capi.Node) bool { return n.Present() < members })
	})
	start := time.Now()
	until("new carriers", 5*time.Millisecond, func() bool {
		return total(heirs, "shared_inherited") >= values
	})
	elapsed := ms(time.Since(start))
	return figures("10,000 values have new carriers after a death, ms", members, elapsed)
}
