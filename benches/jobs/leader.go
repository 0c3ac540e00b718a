package main

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"outside/lab"
)

const (
	voters = 5
	// Like the default timeouts of raft.
	lease        = time.Second
	leaderRounds = 5
	// A handoff takes about a millisecond, so one preemption changes a sample severalfold.
	handoffRounds = 41
)

// inLabs measures ours and raft at the same time, which is fair because both mostly wait.
func inLabs(lease time.Duration, measure func(*lab.Lab) []float64) (ours, theirs []float64) {
	var both sync.WaitGroup
	for library, result := range map[string]*[]float64{"ours": &ours, "raft": &theirs} {
		both.Go(func() {
			l := lab.New(lab.Role{Library: library, Hosts: voters, Quorum: 3, Lease: lease})
			defer l.Close()
			l.Leader()
			*result = measure(l)
		})
	}
	both.Wait()
	return ours, theirs
}

// settled returns the leader after the last repair has taken effect, at a random point of its
// renewals.
func settled(l *lab.Lab) lab.Holding {
	time.Sleep(lease*3/2 + rand.N(lease/3))
	return l.Leader()
}

func afterKill(l *lab.Lab) time.Duration {
	leader, start := settled(l), lab.Now()
	l.Kill(leader.Host)
	defer l.Start(leader.Host)
	return l.Successor(leader).From - start
}

func afterCut(l *lab.Lab) time.Duration {
	leader := settled(l)
	l.Cut(leader.Host)
	// After the call, because nft can take long before its rules apply.
	start := lab.Now()
	defer l.Heal()
	return l.Leader(l.Others(leader.Host)...).From - start
}

func afterResigning(l *lab.Lab) time.Duration {
	leader := settled(l)
	l.Resign(leader.Host)
	next := l.Successor(leader)
	ended := l.Await("the resignation", func(h lab.Holding) bool {
		return h.HasResigned && h.From >= leader.From
	})
	return next.From - ended.Until
}

func handovers(mark string, rounds int, once func(*lab.Lab) time.Duration) []row {
	ours, theirs := inLabs(lease, func(l *lab.Lab) (times []float64) {
		for range rounds {
			times = append(times, ms(once(l)))
		}
		return times
	})
	return []row{
		figures("new leader after "+mark+", median, ms", voters, median(ours), median(theirs)),
		figures("the same, maximum, ms", voters, slices.Max(ours), slices.Max(theirs)),
	}
}

func restarts() []row {
	ours, theirs := inLabs(lease, func(l *lab.Lab) []float64 {
		leader := settled(l)
		for _, host := range slices.Repeat(l.Others(leader.Host), 3) {
			l.Kill(host)
			l.Start(host)
			time.Sleep(lease)
		}
		time.Sleep(2 * lease)
		terms := map[uint64]bool{}
		for _, h := range l.History() {
			if h.From >= leader.From {
				terms[h.Term] = true
			}
		}
		return []float64{float64(len(terms) - 1)}
	})
	return []row{figures("new terms in 12 restarts of the others", voters, ours[0], theirs[0])}
}

func leaderTraffic() []row {
	ours, theirs := inLabs(0, func(l *lab.Lab) []float64 {
		leader := settled(l)
		start, before := time.Now(), l.Sent(leader.Host)
		time.Sleep(12 * time.Second)
		return []float64{float64(l.Sent(leader.Host)-before) / time.Since(start).Seconds()}
	})
	return []row{figures("sent by the leader, default lease, B/s", voters, ours[0], theirs[0])}
}

func measureLeader() []row {
	var kills, cuts, rolls, bytes []row
	var all sync.WaitGroup
	all.Go(func() { kills = handovers("SIGKILL", leaderRounds, afterKill) })
	all.Go(func() { cuts = handovers("a cut", leaderRounds, afterCut) })
	all.Go(func() { rolls = restarts() })
	all.Go(func() { bytes = leaderTraffic() })
	all.Wait()
	return slices.Concat(kills, cuts, rolls, bytes)
}

func measureResignation() []row { return handovers("resigning", handoffRounds, afterResigning) }
