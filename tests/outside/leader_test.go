package outside

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"outside/lab"
)

// The shortest lease, so that a run has many leaders.
const lease = 500 * time.Millisecond

// A disturbance gets the leader, and the other hosts in random order. It ends the term, waits for
// the next one, and repairs the cluster.
type disturbance func(l *lab.Lab, leader lab.Holding, others []int)

var disturbances = []struct {
	name string
	play disturbance
}{
	{"kill", func(l *lab.Lab, leader lab.Holding, others []int) {
		l.Kill(leader.Host)
		l.Successor(leader)
		l.Start(leader.Host)
	}},
	{"restart of all", func(l *lab.Lab, leader lab.Holding, _ []int) {
		l.Kill(l.Others()...)
		l.Start(l.Others()...)
		l.Successor(leader)
	}},
	{"SIGSTOP", func(l *lab.Lab, leader lab.Holding, _ []int) {
		l.Signal(leader.Host, syscall.SIGSTOP)
		l.Successor(leader)
		l.Signal(leader.Host, syscall.SIGCONT)
	}},
	// The leader wakes up while the others elect.
	{"SIGSTOP for a lease", func(l *lab.Lab, leader lab.Holding, _ []int) {
		l.Signal(leader.Host, syscall.SIGSTOP)
		time.Sleep(lease)
		l.Signal(leader.Host, syscall.SIGCONT)
		l.Resign(leader.Host)
		l.Successor(leader)
	}},
	{"resignation", func(l *lab.Lab, leader lab.Holding, _ []int) {
		l.Resign(leader.Host)
		l.Successor(leader)
	}},
	{"cut with a minority", func(l *lab.Lab, leader lab.Holding, others []int) {
		side := append(others[:len(others)/2-1], leader.Host)
		l.Cut(side...)
		l.Leader(l.Others(side...)...)
		l.Heal()
	}},
	{"leader cannot send", func(l *lab.Lab, leader lab.Holding, others []int) {
		l.Block([]int{leader.Host}, others)
		l.Leader(others...)
		l.Heal()
	}},
	{"leader cannot receive", func(l *lab.Lab, leader lab.Holding, others []int) {
		l.Block(others, []int{leader.Host})
		l.Leader(others...)
		l.Heal()
	}},
	// The new lives know nothing of their grants, while the lease still runs.
	{"cut, and the granters restart", func(l *lab.Lab, leader lab.Holding, others []int) {
		l.Kill(others...)
		l.Block([]int{leader.Host}, others)
		l.Start(others...)
		l.Leader(others...)
		l.Heal()
	}},
	// The others reach both sides, so both sides can get a quorum.
	{"cut between two", func(l *lab.Lab, leader lab.Holding, others []int) {
		l.Block([]int{leader.Host}, others[:1])
		l.Block(others[:1], []int{leader.Host})
		time.Sleep(2 * lease)
		l.Resign(leader.Host)
		l.Successor(leader)
		l.Heal()
	}},
}

func number(t *testing.T, variable string, otherwise int) int {
	value, err := strconv.Atoi(cmp.Or(os.Getenv(variable), strconv.Itoa(otherwise)))
	if err != nil || value < 1 {
		t.Fatalf("%s is %q: set it to a whole number above 0", variable, os.Getenv(variable))
	}
	return value
}

func TestHistoryWithQuorumIsThatOfALock(t *testing.T) {
	t.Parallel()
	seed, rounds := number(t, "OUTSIDE_SEED", 1), number(t, "OUTSIDE_ROUNDS", 2)
	for _, quorum := range []int{2, 3} {
		t.Run(fmt.Sprint("quorum ", quorum), func(t *testing.T) {
			t.Parallel()
			l := lab.New(lab.Role{Hosts: 2*quorum - 1, Quorum: quorum, Lease: lease})
			random := rand.New(rand.NewPCG(uint64(seed), uint64(quorum)))
			for range rounds {
				disturb(t, l, random)
			}
			judge(t, l.Close(), rounds*len(disturbances))
		})
	}
}

// disturb plays each disturbance once. With a short pause, one meets the effects of the last.
func disturb(t *testing.T, l *lab.Lab, random *rand.Rand) {
	for _, i := range random.Perm(len(disturbances)) {
		time.Sleep(time.Duration(random.Int64N(int64(2 * lease))))
		// The promise of a killed process is no reason to disturb its next life.
		now := lab.Now()
		leader := l.Await("a leader", func(h lab.Holding) bool { return h.Until > now+lease })
		others := l.Others(leader.Host)
		random.Shuffle(len(others), func(a, b int) { others[a], others[b] = others[b], others[a] })
		t.Logf("%v: %s; host %d leads", lab.Now(), disturbances[i].name, leader.Host)
		disturbances[i].play(l, leader, others)
	}
}

func judge(t *testing.T, history lab.History, disturbed int) {
	slices.SortFunc(history, func(a, b lab.Holding) int { return cmp.Compare(a.From, b.From) })
	if fault := fault(history); fault != "" {
		for _, h := range history {
			t.Logf("%+v", h)
		}
		t.Fatalf("the history is not that of a lock: %s", fault)
	}
	hosts, terms := map[int]bool{}, map[uint64]bool{}
	for _, h := range history {
		hosts[h.Host], terms[h.Term] = true, true
	}
	t.Logf("%d terms on %d hosts, after %d disturbances", len(terms), len(hosts), disturbed)
	if len(hosts) < 2 || len(terms) <= disturbed {
		t.Fatal("the run has too few leaders to show anything")
	}
	// The check must see a fault at each change of leader of this very history.
	for i, next := range history[1:] {
		if next.Term == history[i].Term {
			continue
		}
		longer, higher := slices.Clone(history), slices.Clone(history)
		longer[i].Until = next.From + 1
		higher[i].Term = next.Term + 1
		if fault(longer) != "overlap" || fault(higher) != "term" {
			t.Errorf("the check misses a fault between %+v and %+v", history[i], next)
		}
	}
}

// The guarantee needs fewer candidates than twice the quorum. So this shows that cuts work, and
// that two real leaders fail the check.
func TestHistoryWithTooManyCandidatesFails(t *testing.T) {
	t.Parallel()
	l := lab.New(lab.Role{Hosts: 4, Quorum: 2, Lease: lease})
	l.Leader()
	l.Cut(0, 1)
	l.Await("two leaders", func(lab.Holding) bool { return fault(l.History()) == "overlap" })
	if got := fault(l.Close()); got != "overlap" {
		t.Fatalf("the fault is %q", got)
	}
}
