// Bench measures how soon the member lists of Proto.Actor are right. Each member is a process of
// the example:
//
//	bench [-members 25] [-rounds 7] PROGRAM [ARGUMENT...]
package main

import (
	"bufio"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

// Timeout of each wait. It only ends a round that hangs.
const patience = time.Minute

type member struct {
	command *exec.Cmd
	seed    atomic.Pointer[string]
	listed  atomic.Int64
}

func start(arguments ...string) *member {
	m := &member{command: exec.Command(flag.Arg(0), append(arguments, flag.Args()[1:]...)...)}
	output, err := m.command.StdoutPipe()
	check(err)
	check(m.command.Start())
	go func() {
		for lines := bufio.NewScanner(output); lines.Scan(); {
			var count int64
			if seed, found := strings.CutPrefix(lines.Text(), "seed "); found {
				m.seed.Store(&seed)
			} else if _, err := fmt.Sscanf(lines.Text(), "members %d", &count); err == nil {
				m.listed.Store(count)
			}
		}
	}()
	return m
}

func (m *member) end() {
	// The process may have ended before, and its status is that of a signal.
	_ = m.command.Process.Kill()
	_ = m.command.Wait()
}

// check panics, so that deferred calls end the members.
func check(err error) {
	if err != nil {
		panic(err)
	}
}

func until(holds func() bool) {
	for began := time.Now(); !holds(); time.Sleep(2 * time.Millisecond) {
		if time.Since(began) > patience {
			check(os.ErrDeadlineExceeded)
		}
	}
}

func untilAllListed(members []*member) {
	isWrong := func(m *member) bool { return m.listed.Load() != int64(len(members)) }
	until(func() bool { return !slices.ContainsFunc(members, isWrong) })
}

// round returns the seconds after the start, after a crash and after SIGTERM.
func round(size int) []float64 {
	first := start()
	defer first.end()
	until(func() bool { return first.seed.Load() != nil })
	members, began := []*member{first}, time.Now()
	for len(members) < size {
		next := start("-seeds", *first.seed.Load())
		defer next.end()
		members = append(members, next)
	}
	untilAllListed(members)
	seconds := []float64{time.Since(began).Seconds()}
	for _, signal := range []os.Signal{os.Kill, syscall.SIGTERM} {
		// Lets the traffic of the last change end, which would reveal a crash early.
		time.Sleep(3 * time.Second)
		began = time.Now()
		check(members[len(members)-1].command.Process.Signal(signal))
		members = members[:len(members)-1]
		untilAllListed(members)
		seconds = append(seconds, time.Since(began).Seconds())
	}
	return seconds
}

func main() {
	size := flag.Int("members", 25, "number of members, at least 3")
	rounds := flag.Int("rounds", 7, "number of clusters")
	if flag.Parse(); flag.NArg() == 0 || *size < 3 || *rounds < 1 {
		log.Fatal("usage: bench [-members 25] [-rounds 7] PROGRAM [ARGUMENT...]")
	}
	names := []string{"the start", "SIGKILL", "SIGTERM"}
	figures := make([][]float64, len(names))
	for number := range *rounds {
		measured := round(*size)
		fmt.Printf("round %d: %.2f\n", number+1, measured)
		for i, seconds := range measured {
			figures[i] = append(figures[i], seconds)
		}
	}
	for i, seconds := range figures {
		slices.Sort(seconds)
		fmt.Printf("all lists right after %-9s  median %.2f s, maximum %.2f s\n",
			names[i], seconds[len(seconds)/2], slices.Max(seconds))
	}
}
