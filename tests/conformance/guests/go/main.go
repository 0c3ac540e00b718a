// Command guest is the Go program of test_situations.py: guest SITUATION SETTINGS
// (../../README.md).
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"sync"
	"syscall"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

var forever = context.Background()

// must ends the program with a status that no situation expects.
func must(holds bool, what string) {
	if !holds {
		fmt.Fprintln(os.Stderr, what)
		os.Exit(70)
	}
}

func check(err error) {
	must(err == nil, fmt.Sprint(err))
}

func openWith(settings string) *cg.Node {
	node, err := cg.OpenText(settings)
	check(err)
	return node
}

// ---- goroutines that are in all kinds of calls, until the node is closed

func writes(node *cg.Node) {
	for i := 0; ; i++ {
		if _, err := node.Set("n", cg.Int(i)); err != nil {
			return
		}
		_, _ = node.Get("n")
	}
}

func subscribes(node *cg.Node) {
	for {
		subscription, err := node.Subscribe(cg.Filter{Kinds: cg.KindAll, Initial: true})
		if err != nil {
			return
		}
		_, _ = node.Describe()
		_ = subscription.Close()
	}
}

func takes(node *cg.Node) {
	subscription, err := node.Subscribe(cg.Filter{Kinds: cg.KindAll})
	for err == nil {
		_, err = subscription.Take(forever)
	}
}

func waits(node *cg.Node) {
	_ = node.WaitForMembers(forever, 1000)
}

// reads calls a function for each change, as programs do that use a channel.
func reads(node *cg.Node, function func()) {
	changes, err := node.Changes(forever, cg.Filter{Kinds: cg.KindAll, Initial: true})
	check(err)
	go func() {
		for range changes {
			function()
		}
	}()
}

// ---- the situations

func exitInCallback(node *cg.Node) {
	reads(node, func() { os.Exit(3) })
	select {}
}

func closeEverywhere(node *cg.Node) {
	reads(node, func() { _ = node.Close() })
	var closing sync.WaitGroup
	for range 4 {
		closing.Add(1)
		go func() {
			defer closing.Done()
			_ = node.Leave(forever)
			check(node.Close())
		}()
	}
	check(node.Close())
	closing.Wait()
	_, err := node.Get("n")
	must(errors.Is(err, cg.ErrClosed), fmt.Sprint("get after close: ", err))
}

// noDescriptors expects a refusal in words while there are none, and success later.
func noDescriptors(node *cg.Node) {
	var limit syscall.Rlimit
	check(syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit))
	none := limit
	none.Cur = 3
	check(syscall.Setrlimit(syscall.RLIMIT_NOFILE, &none))
	_, err := cg.OpenText(another)
	_, setErr := node.Set("m", cg.Int(1))
	check(syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit))
	must(errors.Is(err, cg.ErrNoResources), fmt.Sprint("open without descriptors: ", err))
	check(setErr)
	check(openWith(another).Close())
	check(node.Close())
}

var (
	// The exit status after run has returned.
	status  int
	signals = make(chan os.Signal, 1)
)

var situations = map[string]func(*cg.Node){
	"return":             func(*cg.Node) {},
	"exit":               func(*cg.Node) { os.Exit(3) },
	"exit-in-thread":     func(node *cg.Node) { go os.Exit(3); waits(node) },
	"exit-in-callback":   exitInCallback,
	"uncaught":           func(*cg.Node) { panic("that nobody recovers") },
	"sigterm":            func(*cg.Node) { select {} },
	"sigint":             func(*cg.Node) { select {} },
	"close-everywhere":   closeEverywhere,
	"no-descriptors":     noDescriptors,
	"scope-ends":         func(*cg.Node) { status = 3 },
	"exit-on-signal":     func(*cg.Node) { <-signals; status = 3 },
	"interrupted-read":   interruptedRead,
	"interrupted-close":  interruptedClose,
	"subscribe-at-close": subscribeAtClose,
	"failing-callback":   failingCallback,
	"hopeless-waits":     hopelessWaits,
	"odd-timeouts":       oddTimeouts,
	"slow-reader":        slowReader,
}

func main() {
	if run(); status != 0 {
		os.Exit(status)
	}
}

func run() {
	must(len(os.Args) == 3 && situations[os.Args[1]] != nil, "usage: guest SITUATION SETTINGS")
	node := openWith(os.Args[2])
	if os.Args[1] != "return" {
		defer node.Close()
	}
	if os.Args[1] == "exit-on-signal" {
		signal.Notify(signals, syscall.SIGTERM)
	}
	check(node.WaitForMembers(forever, 2))
	reads(node, func() {})
	for _, use := range []func(*cg.Node){writes, subscribes, takes, waits} {
		go use(node)
	}
	fmt.Println("ready")
	situations[os.Args[1]](node)
}
