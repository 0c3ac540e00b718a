// Package lab runs candidates as real processes, each on a host of its own, and records when they
// lead. Hosts are network namespaces on one bridge, as in tests/deployments/netns.
//
// A failure of the lab itself is a panic.
package lab

import (
	"fmt"
	"io"
	"os"
	"os/exec"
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
		run("link set lo up", "ip", "-batch", "-")
		return
	}
	_ = os.Setenv(isolatedVariable, "1")
	_ = os.Setenv("PATH", os.Getenv("PATH")+":/usr/sbin:/sbin")
	command := []string{"unshare", "--map-root-user", "--net", "--pid", "--fork", "--kill-child",
		"--mount-proc", must(os.Executable())}
	command = append(command, os.Args[1:]...)
	panic(syscall.Exec(must(exec.LookPath("unshare")), command, os.Environ()))
}

func run(input string, words ...string) {
	command := exec.Command(words[0], words[1:]...)
	command.Stdin = strings.NewReader(input + "\n")
	if output, err := command.CombinedOutput(); err != nil {
		panic(fmt.Sprintf("%v: %v\n%s\n%s", words, err, input, output))
	}
}

// Address is the address at which the candidate of a host listens.
func Address(host int) string { return IP(host) + ":4711" }

// IP is the address of a host.
func IP(host int) string { return fmt.Sprint("10.0.0.", host+1) }

// host is a network namespace. An idle process keeps it, so that it outlives its candidates.
type host struct {
	keeper *exec.Cmd
	input  io.Closer
}

// newHosts connects new hosts to a new bridge. Without IPv6, they send nothing of their own.
func newHosts(count int) []host {
	if !isIsolated() {
		panic("call Isolate first, so that the machine's network stays untouched")
	}
	hosts := make([]host, count)
	var bridge string
	for i := range hosts {
		keeper := exec.Command("cat")
		keeper.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
		hosts[i] = host{keeper, must(keeper.StdinPipe())}
		must(0, keeper.Start())
		pid := keeper.Process.Pid
		if i == 0 {
			bridge = fmt.Sprint("switch", pid)
			run("link add "+bridge+" up type bridge", "ip", "-batch", "-")
		}
		cable := "link add p%d up master %s type veth peer name eth0 netns %[1]d"
		run(fmt.Sprintf(cable, pid, bridge), "ip", "-batch", "-")
		run("link set eth0 addrgenmode none\naddress add "+IP(i)+"/24 dev eth0\n"+
			"link set eth0 up\nlink set lo up", hosts[i].within("ip", "-batch", "-")...)
	}
	return hosts
}

func (h host) within(words ...string) []string {
	return append([]string{"nsenter", fmt.Sprint("--target=", h.keeper.Process.Pid), "--net"},
		words...)
}

// table names the rules of this lab.
func (l *Lab) table() string {
	return fmt.Sprint("table netdev block", l.hosts[0].keeper.Process.Pid)
}

// rules drop packets as they enter the bridge. With a rule on the host, sending would fail there.
func (l *Lab) rules(from, to []int) (rules string) {
	var receivers []string
	for _, receiver := range to {
		receivers = append(receivers, IP(receiver))
	}
	for _, sender := range from {
		rules += fmt.Sprintf("%s { chain p%d { type filter hook ingress device p%[2]d priority 0; "+
			"ip daddr { %s } drop; }; }\n",
			l.table(), l.hosts[sender].keeper.Process.Pid, strings.Join(receivers, ", "))
	}
	return rules
}

// Block drops the packets from some hosts to others.
func (l *Lab) Block(from, to []int) { run(l.rules(from, to), "nft", "-f", "-") }

// Cut drops all packets between these hosts and the others, from one moment on.
func (l *Lab) Cut(side ...int) {
	others := l.Others(side...)
	run(l.rules(side, others)+l.rules(others, side), "nft", "-f", "-")
}

// Heal ends all blocks and cuts. There must be one.
func (l *Lab) Heal() { run("delete "+l.table(), "nft", "-f", "-") }

// Sent returns the bytes that a host has sent, with the headers from Ethernet upward.
func (l *Lab) Sent(host int) int {
	table := must(os.ReadFile(fmt.Sprintf("/proc/%d/net/dev", l.hosts[host].keeper.Process.Pid)))
	_, row, _ := strings.Cut(string(table), "eth0:")
	return must(strconv.Atoi(strings.Fields(row)[8]))
}
