package main

// Situations in which calls are interrupted, fail or cannot succeed.

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"runtime"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

const another = "cluster=another\nbind=127.0.0.1:0"

func checked[T any](value T, err error) T {
	check(err)
	return value
}

func expect(err, wanted error) {
	must(errors.Is(err, wanted), fmt.Sprint(err, ", not ", wanted))
}

// openBeside opens a node, and waits until it has joined the seed.
func openBeside(seed *cg.Node, id string) *cg.Node {
	node := openWith(another + "\nid=" + id + "\nseeds=" + seed.Address())
	check(node.WaitSynced(forever))
	return node
}

// endsSoon returns a context that another goroutine cancels.
func endsSoon() context.Context {
	ctx, cancel := context.WithCancel(forever)
	go cancel()
	return ctx
}

func interruptedRead(node *cg.Node) {
	subscription := checked(node.Subscribe(cg.Filter{Prefix: "key:", Member: node.ID()}))
	go func() {
		for n := range 1000 {
			checked(node.Set(fmt.Sprint("key:", n), cg.Int(n)))
		}
	}()
	for n := 0; n < 1000; {
		changes, _ := subscription.Take(endsSoon())
		for _, change := range changes {
			must(change.Value == cg.Int(n), "a change is lost or repeated")
			n++
		}
	}
}

func interruptedClose(*cg.Node) {
	seed := openWith(another)
	left := checked(seed.Changes(forever, cg.Filter{Kinds: cg.KindMemberLeft}))
	for n := range 3 {
		closing := openBeside(seed, fmt.Sprint(n))
		_ = closing.Leave(endsSoon())
		<-left
		check(closing.Close())
	}
}

func subscribeAtClose(*cg.Node) {
	for range 20 {
		closing := openWith(another)
		for n := range 200 {
			checked(closing.Set(fmt.Sprint(n), cg.Int(n)))
		}
		go closing.Kill()
		subscribes(closing)
		check(closing.Close())
	}
}

// failingWriter reports each call, and panics.
type failingWriter chan struct{}

func (calls failingWriter) Write([]byte) (int, error) {
	calls <- struct{}{}
	panic("on purpose")
}

// failingCallback fails in both functions that goroutines of the package call.
func failingCallback(*cg.Node) {
	node := openWith(another + "\nlog_level=info")
	failed, logged := make(chan struct{}), make(failingWriter)
	check(node.LogTo(forever, slog.New(slog.NewTextHandler(logged, nil))))
	consensus := checked(node.Consensus(cg.Agreement{
		KeyPart: cg.KeyPart{Key: "k"},
		Part: func(entry cg.Entry) []byte {
			if entry.Value == cg.Text("works") {
				return []byte{1}
			}
			failed <- struct{}{}
			if entry.Value == cg.Text("ends") {
				runtime.Goexit()
			}
			panic("on purpose")
		},
	}))
	for _, how := range []cg.Text{"panics", "ends"} {
		checked(node.Set("k", how))
		<-failed
	}
	checked(node.Set("k", cg.Text("works")))
	checked(consensus.Wait(forever))
	check(node.Close())
	<-logged
	<-logged
}

func hopelessWaits(*cg.Node) {
	seed := openWith(another)
	defer seed.Kill()
	leaves := openBeside(seed, "leaves")
	go leaves.Leave(forever)
	expect(leaves.WaitForMembers(forever, 1000), cg.ErrLeft)
	banned := openBeside(seed, "banned")
	check(seed.Ban("banned"))
	expect(banned.WaitForMembers(forever, 1000), cg.ErrBanned)
	first := openBeside(seed, "twin")
	changes := checked(first.Subscribe(cg.Filter{Key: "quiet"}))
	defer openBeside(seed, "twin").Kill()
	expect(first.WaitForMembers(forever, 1000), cg.ErrFailed)
	_, err := changes.Take(forever)
	expect(err, cg.ErrFailed)
}

func oddTimeouts(node *cg.Node) {
	quiet := checked(node.Subscribe(cg.Filter{Key: "quiet"}))
	for _, timeout := range []time.Duration{0, -time.Millisecond, math.MinInt64} {
		ctx, cancel := context.WithTimeout(forever, timeout)
		expect(node.WaitForMembers(ctx, 1000), context.DeadlineExceeded)
		_, err := quiet.Take(ctx)
		expect(err, context.DeadlineExceeded)
		cancel()
	}
}

func slowReader(*cg.Node) {
	seed := openWith(another)
	slow := checked(seed.Subscribe(cg.Filter{Kinds: cg.KindMembers}))
	quick := checked(seed.Changes(forever, cg.Filter{Kinds: cg.KindMemberLeft}))
	for _, id := range []string{"a", "b", "c"} {
		check(openBeside(seed, id).Close())
		<-quick
	}
	check(seed.Kill())
	counts := map[cg.Kind]int{}
	for _, change := range checked(slow.Take(forever)) {
		counts[change.Kind]++
	}
	must(counts[cg.KindMemberJoined] == 3 && counts[cg.KindMemberLeft] == 3, fmt.Sprint(counts))
}
