//go:build linux

package clustergossip_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

// The number of subscriptions that get descriptors, as docs/reference/go.md states it.
const pollers = 16

// eventDescriptors counts the descriptors of the kind that queues have.
func eventDescriptors(t *testing.T) (found int) {
	t.Helper()
	names, err := filepath.Glob("/proc/self/fd/*")
	must(t, err)
	for _, name := range names {
		if target, _ := os.Readlink(name); strings.Contains(target, "eventfd") {
			found++
		}
	}
	return found
}

// withoutPollers opens a node, and waits until the subscriptions of earlier tests have ended.
func withoutPollers(t *testing.T) *cg.Node {
	t.Helper()
	until(t, "no poller is left", func() bool { runtime.GC(); return cg.Pollers() == 0 })
	return open(t, nil)
}

// eachAlarm runs a test with a poller and with a waiter. sleeps waits until a Take sleeps there.
func eachAlarm(t *testing.T, test func(t *testing.T, node *cg.Node, sleeps func())) {
	for name, others := range map[string]int{"poller": 0, "waiter": pollers} {
		t.Run(name, func(t *testing.T) {
			node := withoutPollers(t)
			for range others {
				subscribe(t, node, cg.Filter{Key: "never"})
			}
			test(t, node, func() {
				until(t, "Take sleeps", func() bool { return goroutines("(*"+name+").await(") > 0 })
			})
		})
	}
}

// takeLater starts a Take, and returns a channel for its error.
func takeLater(ctx context.Context, subscription *cg.Subscription) <-chan error {
	result := make(chan error, 1)
	go func() {
		_, err := subscription.Take(ctx)
		result <- err
	}()
	return result
}

func TestCancelEndsOnlyTheTakeOfItsContext(t *testing.T) {
	eachAlarm(t, func(t *testing.T, node *cg.Node, sleeps func()) {
		subscription := subscribe(t, node, cg.Filter{})
		for round := range 20 {
			ctx, cancel := context.WithCancel(background)
			result := takeLater(ctx, subscription)
			// In the other rounds the cancel races with the start of the wait.
			if round%2 == 0 {
				sleeps()
			}
			cancel()
			if err := <-result; !errors.Is(err, context.Canceled) {
				t.Fatal(err)
			}
			result = takeLater(patient(t), subscription)
			// A deadline that is left over would make the goroutine spin.
			if cg.HasPoller(subscription) {
				until(t, "it is parked", func() bool {
					return goroutines("RawRead(") > 0 &&
						goroutines(" [IO wait") > 0
				})
			}
			set(t, node, "key", cg.Int(round))
			must(t, <-result)
		}
	})
}

func TestCloseEndsASleepingTake(t *testing.T) {
	eachAlarm(t, func(t *testing.T, node *cg.Node, sleeps func()) {
		subscription := subscribe(t, node, cg.Filter{})
		result := takeLater(patient(t), subscription)
		sleeps()
		must(t, subscription.Close())
		fails(t, "after Close", <-result, cg.ErrClosed)

		result = takeLater(patient(t), subscribe(t, node, cg.Filter{}))
		sleeps()
		must(t, node.Kill())
		fails(t, "after Kill", <-result, cg.ErrClosed)
	})
}

// Each change races with the start of the wait for it.
func TestNoWakeUpIsLost(t *testing.T) {
	eachAlarm(t, func(t *testing.T, node *cg.Node, _ func()) {
		subscription, ctx := subscribe(t, node, cg.Filter{}), patient(t)
		for round := range 5000 {
			result := takeLater(ctx, subscription)
			for range round % 4 {
				runtime.Gosched()
			}
			set(t, node, "key", cg.Int(round))
			must(t, <-result)
		}
	})
}

func TestAwaitReturnsForChangesThatCameBefore(t *testing.T) {
	eachAlarm(t, func(t *testing.T, node *cg.Node, _ func()) {
		subscription, ctx := subscribe(t, node, cg.Filter{}), patient(t)
		set(t, node, "key", cg.Int(1))
		// Only the first of these could see the descriptor become readable.
		for range 3 {
			cg.Await(ctx, subscription)
			must(t, ctx.Err())
		}
	})
}

func TestDescriptorsAreLimitedAndFreed(t *testing.T) {
	node := withoutPollers(t)
	before := eventDescriptors(t)
	// The second round gets the places that the first has freed.
	for round := range 2 {
		if _, err := node.Subscribe(cg.Filter{Key: strings.Repeat("k", 1000)}); err == nil {
			t.Fatal("the key is accepted")
		}
		var all []*cg.Subscription
		var results []<-chan error
		for i := range 3 * pollers {
			all = append(all, subscribe(t, node, cg.Filter{}))
			results = append(results, takeLater(patient(t), all[i]))
		}
		if more := eventDescriptors(t) - before; more != 2*pollers {
			t.Errorf("round %d: %d more descriptors", round, more)
		}
		set(t, node, fmt.Sprint("key:", round), cg.Int(1))
		for i, subscription := range all {
			must(t, <-results[i])
			must(t, subscription.Close())
		}
		if more := eventDescriptors(t) - before; more != 0 {
			t.Errorf("round %d: %d descriptors are left", round, more)
		}
	}
	for range pollers {
		_, err := node.Subscribe(cg.Filter{})
		must(t, err)
	}
	until(t, "forgotten subscriptions are freed", func() bool {
		runtime.GC()
		return eventDescriptors(t) == before
	})
	runtime.KeepAlive(node)
}

func TestRequestsReusePollersUntilTheirNodeCloses(t *testing.T) {
	node := withoutPollers(t)
	requests := listen(t, node, node, cg.ListenOptions{Replies: true})
	ctx := patient(t)
	results := make(chan error)
	const pooled = 2
	const concurrent = pooled + 1
	start := func(ctx context.Context) []cg.Change {
		for range concurrent {
			go func() {
				_, err := node.Request(ctx, cg.ToAny(), "t", cg.Int(1))
				results <- err
			}()
		}
		until(t, "all requests wait", func() bool {
			return goroutines("(*requestQueue).next(") == pooled && goroutines("(*waiter).next(") > 0
		})
		if count := cg.Pollers(); count != pooled+1 {
			t.Fatalf("the requests and their listener have %d pollers", count)
		}
		return collect(t, requests, concurrent)
	}

	canceled, cancel := context.WithCancel(ctx)
	start(canceled)
	cancel()
	for range concurrent {
		if err := <-results; !errors.Is(err, context.Canceled) {
			t.Errorf("a canceled request returns %v", err)
		}
	}
	for _, request := range start(ctx) {
		must(t, node.Reply(request, nil))
		must(t, <-results)
	}
	start(ctx)
	must(t, node.Kill())
	for range concurrent {
		if err := <-results; err == nil || ctx.Err() != nil {
			t.Errorf("a request of a closed node returns %v", err)
		}
	}
	must(t, requests.Close())
	if count := cg.Pollers(); count != 0 {
		t.Errorf("%d pollers are left", count)
	}
}
