package outside

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"
	"time"

	"outside/capi"
	"outside/lab"
)

const serviceHosts = 9

// service is a changing set of replicas that campaign with the automatic quorum.
type service struct {
	*lab.Lab
	random *rand.Rand
}

// An operation starts with a settled service of the given size, and leaves the network healed.
var serviceOperations = []struct {
	name          string
	replicas      int
	removesLeader bool
	play          func(s service, leader int, followers []int)
}{
	{"scale down to one follower", 7, true, func(s service, leader int, followers []int) {
		s.Stop(append(followers[1:], leader)...)
	}},
	{"rollout of a single replica", 1, true, func(s service, leader int, _ []int) {
		s.Ready(s.add(1)...)
		s.Stop(leader)
	}},
	{"rollout with a surge", 3, true, func(s service, _ int, _ []int) {
		for _, old := range s.shuffled(s.Running()) {
			s.Ready(s.add(1)...)
			s.sleepUpTo(lease / 4)
			s.Stop(old)
		}
	}},
	{"rollout in place", 3, true, func(s service, _ int, _ []int) {
		for _, host := range s.shuffled(s.Running()) {
			s.Stop(host)
			s.Start(host)
			s.Ready(host)
		}
	}},
	{"reload of all workers", 4, true, func(s service, leader int, followers []int) {
		s.add(4)
		s.sleepUpTo(lease / 4)
		s.Stop(append(followers, leader)...)
	}},
	{"crash while scaling up", 3, true, func(s service, leader int, _ []int) {
		s.add(2)
		s.sleepUpTo(lease / 2)
		s.Kill(leader)
	}},
	{"pause while scaling up", 3, true, func(s service, leader int, _ []int) {
		s.add(2)
		s.sleepUpTo(lease / 2)
		s.Signal(leader, syscall.SIGSTOP)
		s.Leader(s.Others(leader)...)
		s.Signal(leader, syscall.SIGCONT)
	}},
	{"partition while scaling up", 3, false, func(s service, leader int, _ []int) {
		added := s.add(4)
		s.sleepUpTo(lease / 2)
		s.Cut(append(added[:s.random.IntN(5)], leader)...)
		time.Sleep(4 * lease)
		s.Heal()
	}},
	{"partition while scaling down", 6, false, func(s service, leader int, followers []int) {
		s.Stop(followers[2+s.random.IntN(2):]...)
		s.Cut(leader, followers[2])
		time.Sleep(4 * lease)
		s.Heal()
	}},
	// With a fixed quorum of 3, both sides would have a leader.
	{"minority gains newcomers", 5, true, func(s service, leader int, followers []int) {
		s.Cut(followers[:3]...)
		s.Ready(s.add(4)...)
		s.Leader(followers[:3]...)
		s.Resign(leader)
		time.Sleep(4 * lease)
		s.Heal()
	}},
	{"majority is replaced in a partition", 3, true, func(s service, leader int, followers []int) {
		s.Cut(leader)
		s.Leader(followers...)
		for _, old := range followers {
			s.add(1)
			s.settle()
			s.Stop(old)
		}
		s.settle()
		s.Heal()
	}},
}

func (s service) shuffled(hosts []int) []int {
	s.random.Shuffle(len(hosts), func(a, b int) { hosts[a], hosts[b] = hosts[b], hosts[a] })
	return hosts
}

func (s service) sleepUpTo(limit time.Duration) {
	time.Sleep(time.Duration(s.random.Int64N(int64(limit))))
}

// add starts replicas on idle hosts, and returns those hosts.
func (s service) add(count int) []int {
	hosts := s.shuffled(s.Idle())[:count]
	s.Start(hosts...)
	return hosts
}

// settle returns the leader once it has had several renewals to make all replicas voters.
func (s service) settle() int {
	s.Ready(s.Running()...)
	now := lab.Now()
	return s.Await("a stable leader", func(h lab.Holding) bool {
		return h.Until > max(now, h.From)+3*lease
	}).Host
}

func (s service) scaleTo(replicas int) {
	if running := s.shuffled(s.Running()); len(running) > replicas {
		s.Stop(running[replicas:]...)
	} else {
		s.add(replicas - len(running))
	}
}

func TestHistoryWithAutoQuorumIsThatOfALock(t *testing.T) {
	t.Parallel()
	first := number(t, "OUTSIDE_SEED", 1)
	for seed := first; seed < first+number(t, "OUTSIDE_SEEDS", 20); seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			l := lab.New(lab.Role{Hosts: serviceHosts, Spare: serviceHosts - 1,
				Quorum: capi.QuorumAuto, Lease: lease, HasRandomID: seed%2 == 1})
			removals := service{l, rand.New(rand.NewPCG(uint64(seed), 0))}.operate(t)
			judge(t, l.Close(), removals)
		})
	}
}

// operate plays each operation once, and returns how many of them have removed the leader.
func (s service) operate(t *testing.T) (removals int) {
	s.settle()
	for _, i := range s.random.Perm(len(serviceOperations)) {
		operation := serviceOperations[i]
		s.scaleTo(operation.replicas)
		leader := s.settle()
		followers := slices.DeleteFunc(s.Running(), func(host int) bool { return host == leader })
		t.Logf("%v: %s; host %d leads %v", lab.Now(), operation.name, leader, followers)
		operation.play(s, leader, s.shuffled(followers))
		s.settle()
		if operation.removesLeader {
			removals++
		}
	}
	return removals
}
