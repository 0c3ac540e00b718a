package lab

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"sync"
	"syscall"
	"time"
)

// patience ends a wait for something that never happens.
const patience = 90 * time.Second

// Lab is a cluster of candidates. Its methods are for one goroutine.
type Lab struct {
	network
	role      Role
	processes []*process
	lives     int

	mutex   sync.Mutex
	history History
}

type process struct {
	command *exec.Cmd
	input   io.WriteCloser
	isRead  chan struct{}
	// readyAt is valid once isReady is closed.
	isReady chan struct{}
	readyAt time.Duration
}

// New starts this program on each host. There it must act on OwnRole.
func New(role Role) *Lab {
	l := &Lab{role: role, network: newNetwork(role.Hosts), processes: make([]*process, role.Hosts)}
	l.Start(l.Others()[:role.Hosts-role.Spare]...)
	return l
}

// Others lists all hosts except these.
func (l *Lab) Others(hosts ...int) (others []int) {
	for host := range l.hosts {
		if !slices.Contains(hosts, host) {
			others = append(others, host)
		}
	}
	return others
}

// Start starts a candidate on each of these hosts, which must have none.
func (l *Lab) Start(hosts ...int) {
	for _, host := range hosts {
		role := l.role
		role.Host = host
		command := l.Command(host, must(os.Executable()))
		command.Env = append(os.Environ(), roleVariable+"="+string(must(json.Marshal(role))))
		command.Stderr = os.Stderr
		p := &process{command: command, input: must(command.StdinPipe()),
			isRead: make(chan struct{}), isReady: make(chan struct{})}
		output := must(command.StdoutPipe())
		must(0, command.Start())
		l.processes[host] = p
		l.lives++
		go func(life int) {
			defer close(p.isRead)
			l.record(p, host, life, json.NewDecoder(output))
		}(l.lives)
	}
}

func (l *Lab) record(p *process, host, life int, reports *json.Decoder) {
	for {
		var report Report
		err := reports.Decode(&report)
		if err == io.EOF {
			return
		}
		must(0, err)
		if report.IsReady {
			p.readyAt = report.Returned
			close(p.isReady)
			continue
		}
		l.mutex.Lock()
		l.history.Add(host, life, report)
		l.mutex.Unlock()
	}
}

// Signal sends a signal to the candidate of a host.
func (l *Lab) Signal(host int, signal syscall.Signal) {
	must(0, l.processes[host].command.Process.Signal(signal))
}

// Kill ends the candidates of these hosts, and waits until all their reports are recorded.
func (l *Lab) Kill(hosts ...int) {
	for _, host := range hosts {
		p := l.processes[host]
		l.Signal(host, syscall.SIGKILL)
		<-p.isRead
		_ = p.command.Wait()
		state := p.command.ProcessState
		if state.Sys().(syscall.WaitStatus).Signal() != syscall.SIGKILL {
			panic(fmt.Sprintf("the candidate of host %d has ended by itself: %v", host, state))
		}
		l.processes[host] = nil
	}
}

// Stop makes the candidates of these hosts exit cleanly, all at once, and waits for them.
func (l *Lab) Stop(hosts ...int) {
	l.Ready(hosts...)
	for _, host := range hosts {
		must(0, l.processes[host].input.Close())
	}
	for _, host := range hosts {
		<-l.processes[host].isRead
		must(0, l.processes[host].command.Wait())
		l.processes[host] = nil
	}
}

// Ready waits until the candidates of these hosts are ready, and returns when the last one was.
func (l *Lab) Ready(hosts ...int) (last time.Duration) {
	for _, host := range hosts {
		select {
		case <-l.processes[host].isReady:
			last = max(last, l.processes[host].readyAt)
		case <-time.After(patience):
			panic(fmt.Sprintf("the candidate of host %d is not ready after %v", host, patience))
		}
	}
	return last
}

// Running lists the hosts that have a candidate.
func (l *Lab) Running() []int {
	return slices.DeleteFunc(l.Others(), func(host int) bool { return l.processes[host] == nil })
}

// Idle lists the hosts that have no candidate.
func (l *Lab) Idle() []int { return l.Others(l.Running()...) }

// Command prepares another program, such as a server, to run on a host.
func (l *Lab) Command(host int, words ...string) *exec.Cmd {
	words = slices.Concat(l.hosts[host].Prefix, words)
	return exec.Command(words[0], words[1:]...)
}

// Resign lets the candidate of a host resign soon.
func (l *Lab) Resign(host int) { must(fmt.Fprintln(l.processes[host].input)) }

// History returns what is recorded so far.
func (l *Lab) History() History {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return slices.Clone(l.history)
}

// Await waits for a holding that fits, and returns the first one.
func (l *Lab) Await(what string, fits func(Holding) bool) Holding {
	for end := Now() + patience; Now() < end; time.Sleep(Poll) {
		history := l.History()
		if i := slices.IndexFunc(history, fits); i >= 0 {
			return history[i]
		}
	}
	panic(fmt.Sprintf("waited %v for %s; now is %v, after %+v", patience, what, Now(), l.History()))
}

// Leader waits until one of these hosts leads; without hosts, any.
func (l *Lab) Leader(among ...int) Holding {
	return l.Await(fmt.Sprint("a leader ", among), func(h Holding) bool {
		return h.Until > Now() && (among == nil || slices.Contains(among, h.Host))
	})
}

// Successor waits for a holding with another term that has begun after this one.
func (l *Lab) Successor(of Holding) Holding {
	return l.Await(fmt.Sprintf("a successor of %+v", of), func(h Holding) bool {
		return h.From > of.From && h.Term != of.Term
	})
}

// Close ends all processes and hosts, and returns the whole history.
func (l *Lab) Close() History {
	l.Kill(l.Running()...)
	must(0, l.input.Close())
	must(0, l.command.Wait())
	return l.History()
}
