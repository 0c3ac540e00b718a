package main

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"outside/capi"
	"outside/lab"
)

const (
	replicas     = 3
	defaultLease = 3 * time.Second
	// The default lease of Kubernetes controllers.
	longLease  = 15 * time.Second
	killRounds = 15
	loneRounds = 3
)

// besideEtcd measures the automatic quorum and etcd at the same time, each in a lab that has no
// candidates yet. It returns rows for the median and the maximum.
func besideEtcd(
	mark string, members int, lease time.Duration, measure func(*lab.Lab) []float64,
) []row {
	var ours, theirs []float64
	var both sync.WaitGroup
	for library, result := range map[string]*[]float64{"ours": &ours, "etcd": &theirs} {
		both.Go(func() {
			l := lab.New(lab.Role{Library: library, Hosts: replicas + 1, Spare: replicas + 1,
				Quorum: capi.QuorumAuto, Lease: lease, HasRandomID: true})
			if library == "etcd" {
				defer startEtcd(l)()
			}
			defer l.Close()
			*result = measure(l)
		})
	}
	both.Wait()
	mark = fmt.Sprintf("%s, %v lease", mark, lease)
	return []row{
		figures(mark+" (p50, ms)", members, median(ours), median(theirs)),
		figures(mark+" (max, ms)", members, slices.Max(ours), slices.Max(theirs)),
	}
}

// longestGap is the longest time without a leader that has ended after start.
func longestGap(history lab.History, start time.Duration) (longest time.Duration) {
	slices.SortFunc(history, func(a, b lab.Holding) int { return cmp.Compare(a.From, b.From) })
	coveredUntil := start
	for _, holding := range history {
		longest = max(longest, holding.From-coveredUntil)
		coveredUntil = max(coveredUntil, holding.Until)
	}
	return longest
}

// rolloutGaps replaces all replicas one by one. An old replica stops as soon as its replacement is
// ready, as in a Kubernetes Deployment with a surge of one.
func rolloutGaps(l *lab.Lab) (gaps []float64) {
	l.Start(l.Idle()[:replicas]...)
	l.Leader()
	for range handoffRounds {
		time.Sleep(time.Second)
		start := lab.Now()
		for _, old := range l.Running() {
			replacement := l.Idle()[0]
			l.Start(replacement)
			l.Ready(replacement)
			l.Stop(old)
		}
		l.Leader()
		gaps = append(gaps, ms(longestGap(l.History(), start)))
	}
	return gaps
}

// failovers kills leaders. The result depends on the time since the last renewal, so the kills are
// spread evenly over the renewal interval.
func failovers(l *lab.Lab) (times []float64) {
	const interval = defaultLease / 3
	l.Start(l.Idle()[:replicas]...)
	leader := l.Leader()
	for round := range time.Duration(killRounds) {
		l.Ready(l.Running()...)
		time.Sleep(interval + interval*(2*round+1)/(2*killRounds))
		leader = l.Leader(leader.Host)
		killed, start := leader.Host, lab.Now()
		l.Kill(killed)
		leader = l.Successor(leader)
		times = append(times, ms(leader.From-start))
		l.Start(killed)
	}
	return times
}

func loneStarts(l *lab.Lab) (times []float64) {
	for range loneRounds {
		l.Start(0)
		times = append(times, ms(l.Leader().From-l.Ready(0)))
		l.Stop(0)
	}
	return times
}

func measureRollout() []row {
	return besideEtcd("longest leaderless gap in a rollout", replicas, longLease, rolloutGaps)
}

func measureElection() []row {
	return slices.Concat(
		besideEtcd("failover after SIGKILL", replicas, defaultLease, failovers),
		besideEtcd("lone process, from synced to leading", 1, defaultLease, loneStarts))
}
