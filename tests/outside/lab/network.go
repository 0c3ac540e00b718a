// Package lab runs candidates as real processes, each on a host of its own, and records when they
// lead. The hosts and the network faults come from tests/lab, which runs as a child process.
//
// A failure of the lab itself is a panic.
package lab

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
)

const isolatedVariable = "OUTSIDE_NAMESPACE"

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func isIsolated() bool { return os.Getpid() == 1 && os.Getenv(isolatedVariable) != "" }

// Isolate runs this program anew without the machine's network. All its children and namespaces
// end with it, also if it is killed.
func Isolate() {
	if isIsolated() {
		must(0, exec.Command("ip", "link", "set", "lo", "up").Run())
		return
	}
	_ = os.Setenv(isolatedVariable, "1")
	_ = os.Setenv("PATH", os.Getenv("PATH")+":/usr/sbin:/sbin")
	command := []string{"unshare", "--map-root-user", "--net", "--pid", "--fork", "--kill-child",
		"--mount-proc", must(os.Executable())}
	command = append(command, os.Args[1:]...)
	panic(syscall.Exec(must(exec.LookPath("unshare")), command, os.Environ()))
}

// Address is the address at which the candidate of a host listens.
func Address(host int) string { return IP(host) + ":4711" }

// IP is the address of a host.
func IP(host int) string { return fmt.Sprint("10.0.0.", host+1) }

// host is a network namespace. Its number in tests/lab is one higher than here.
type host struct {
	PID    int
	Prefix []string
}

// network is a `python3 -m lab` process.
type network struct {
	command *exec.Cmd
	input   io.WriteCloser
	answers *json.Decoder
	hosts   []host
}

// newNetwork connects new hosts to a new switch. They send no packets of their own.
func newNetwork(count int) network {
	_, source, _, _ := runtime.Caller(0)
	n := network{command: exec.Command("python3", "-m", "lab", strconv.Itoa(count))}
	n.command.Dir = filepath.Join(source, "../../..")
	n.command.Stderr = os.Stderr
	n.input, n.answers = must(n.command.StdinPipe()), json.NewDecoder(must(n.command.StdoutPipe()))
	must(0, n.command.Start())
	must(0, n.answers.Decode(&n.hosts))
	return n
}

// call calls a method of the Python class Network, whose arguments are lists of hosts.
func (n network) call(method string, lists ...[]int) {
	request := []any{method}
	for _, hosts := range lists {
		numbers := make([]int, len(hosts))
		for i, host := range hosts {
			numbers[i] = host + 1
		}
		request = append(request, numbers)
	}
	must(0, json.NewEncoder(n.input).Encode(request))
	must(0, n.answers.Decode(new(any)))
}

// Block drops the packets from some hosts to others.
func (n network) Block(from, to []int) { n.call("block", from, to) }

// Cut drops all packets between these hosts and the others, from one moment on.
func (n network) Cut(side ...int) { n.call("cut", side) }

// Heal ends all blocks and cuts.
func (n network) Heal() { n.call("heal") }

// Sent returns the bytes that a host has sent, with the headers from Ethernet upward.
func (n network) Sent(host int) int {
	table := must(os.ReadFile(fmt.Sprintf("/proc/%d/net/dev", n.hosts[host].PID)))
	_, row, _ := strings.Cut(string(table), "eth0:")
	return must(strconv.Atoi(strings.Fields(row)[8]))
}
