package clustergossip_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

// silentSeed returns an address at which nobody answers.
func silentSeed(t *testing.T) string {
	socket, err := net.ListenPacket("udp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { socket.Close() })
	return socket.LocalAddr().String()
}

// endlessWaits returns a node, and each kind of wait with a condition that does not come to hold.
func endlessWaits(t *testing.T) (*cg.Node, map[string]func(context.Context) error) {
	node := open(t, cg.Config{"seeds": silentSeed(t), "leave_timeout": "10ms"})
	seq, vote := set(t, node, "key", cg.Int(1)), consensus(t, node, on("vote"))
	topology, err := node.Topology()
	must(t, err)
	return node, map[string]func(context.Context) error{
		"members":  func(ctx context.Context) error { return node.WaitForMembers(ctx, 2) },
		"synced":   node.WaitSynced,
		"topology": func(ctx context.Context) error { return node.WaitTopology(ctx, topology) },
		"held":     func(ctx context.Context) error { return node.WaitHeld(ctx, seq, cg.HeldBy(2)) },
		"agreed":   func(ctx context.Context) error { _, err := vote.Wait(ctx); return err },
		"next":     func(ctx context.Context) error { _, err := vote.WaitNext(ctx); return err },
		"set": func(ctx context.Context) error {
			_, err := node.SetAndWait(ctx, "other", cg.Int(1), cg.HeldBy(2))
			return err
		},
	}
}

// goroutines counts the goroutines that have this text in their stack.
func goroutines(text string) int {
	stacks := make([]byte, 16<<20)
	return strings.Count(string(stacks[:runtime.Stack(stacks, true)]), text)
}

func TestWaitsCostNoDescriptorAndEndWithErrClosed(t *testing.T) {
	const each = 50
	node, waits := endlessWaits(t)
	ctx, results := patient(t), make(chan error)
	before, selecting := descriptors(t), goroutines(" [select")
	for name, wait := range waits {
		for range each {
			go func() { results <- fmt.Errorf("%s: %w", name, wait(ctx)) }()
		}
	}
	until(t, "all wait", func() bool { return goroutines(" [select") >= selecting+each*len(waits) })
	if more := descriptors(t) - before; more >= each {
		t.Errorf("%d more descriptors", more)
	}
	must(t, node.Close())
	for range each * len(waits) {
		fails(t, "a wait", <-results, cg.ErrClosed)
	}
	until(t, "no goroutine is left", func() bool { runtime.GC(); return goroutines("wakeAll") == 0 })
}

func TestWaitsWrapTheCauseOfTheirContext(t *testing.T) {
	_, waits := endlessWaits(t)
	cause := errors.New("the service stops")
	for name, wait := range waits {
		ctx, cancel := context.WithCancelCause(patient(t))
		go cancel(cause)
		if err := wait(ctx); !errors.Is(err, cause) || !errors.Is(err, context.Canceled) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestNilArgumentsAreErrors(t *testing.T) {
	node, waits := endlessWaits(t)
	var none context.Context
	for name, wait := range waits {
		fails(t, name, wait(none), cg.ErrInvalidArgument)
	}
	_, err := node.Changes(none, cg.Filter{})
	fails(t, "Changes", err, cg.ErrInvalidArgument)
	fails(t, "LogTo", node.LogTo(none, nil), cg.ErrInvalidArgument)
	_, err = subscribe(t, node, cg.Filter{}).Take(none)
	fails(t, "Take", err, cg.ErrInvalidArgument)
	fails(t, "WaitTopology", node.WaitTopology(patient(t), nil), cg.ErrInvalidArgument)
	ctx, cancel := node.TopologyContext(patient(t), nil)
	defer cancel()
	fails(t, "TopologyContext", context.Cause(ctx), cg.ErrInvalidArgument)
}

func TestTopologyContextIsDoneAtOnceIfOutdated(t *testing.T) {
	node := open(t, nil)
	alone, err := node.Topology()
	must(t, err)
	open(t, cg.Config{"cluster": clusterOf(t, node), "seeds": node.Address()})
	must(t, node.WaitTopology(patient(t), alone))
	ctx, cancel := node.TopologyContext(patient(t), alone)
	defer cancel()
	if context.Cause(ctx) != context.Canceled {
		t.Errorf("the cause is %v", context.Cause(ctx))
	}
}

func TestTakeReportsTheEndOfItsContextOnceAndThenPolls(t *testing.T) {
	node := open(t, nil)
	subscription := subscribe(t, node, cg.Filter{})
	ctx, cancel := context.WithCancel(patient(t))
	set(t, node, "key", cg.Int(0))
	_, err := subscription.Take(ctx)
	must(t, err)
	cancel()
	set(t, node, "key", cg.Int(1))
	if changes, err := subscription.Take(ctx); err != context.Canceled {
		t.Fatalf("after the end of the context: %v, %v", changes, err)
	}
	for n := range cg.Int(3) {
		if changes, err := subscription.Take(ctx); err != nil || changes[0].Value != n+1 {
			t.Fatalf("poll %d: %v, %v", n, changes, err)
		}
		set(t, node, "key", n+2)
	}
}

func TestAllLosesNothingAndSaysWhyItEnds(t *testing.T) {
	node := open(t, nil)
	subscription := subscribe(t, node, cg.Filter{})
	for n := range 4 {
		set(t, node, fmt.Sprint(n), cg.Int(n))
	}
	for range subscription.All(patient(t)) {
		break
	}
	read := func(ctx context.Context, after func()) (keys string, end error) {
		for change, err := range subscription.All(ctx) {
			keys, end = keys+change.Key, err
			after()
		}
		return keys, end
	}
	ctx, cancel := context.WithCancelCause(patient(t))
	if keys, err := read(ctx, func() { cancel(fs.ErrExist) }); keys != "1" ||
		!errors.Is(err, context.Canceled) || !errors.Is(err, fs.ErrExist) {
		t.Errorf("until the context ends: %q, %v", keys, err)
	}
	// The error also matches ErrLeft, because a node leaves before it closes.
	if keys, err := read(patient(t), func() { node.Close() }); keys != "23" ||
		!errors.Is(err, cg.ErrClosed) || !errors.Is(err, cg.ErrLeft) {
		t.Errorf("until the node is closed: %q, %v", keys, err)
	}
}

func TestErrSaysWhyAChannelHasEnded(t *testing.T) {
	var log recorder
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(&log))
	ends := func(node *cg.Node, end func(), status, cause cg.Status) {
		t.Helper()
		changes, err := node.Changes(patient(t), cg.Filter{})
		must(t, errors.Join(err, node.Err()))
		end()
		for range changes {
		}
		fails(t, "Err", node.Err(), status)
		var found cg.Status
		if err := node.Err(); !errors.Is(err, cause) || !errors.As(err, &found) || found != status {
			t.Errorf("%v has not the cause %v", err, cause)
		}
	}
	writer, reader := pair(t)
	ends(reader, func() {
		open(t, cg.Config{"cluster": clusterOf(t, writer), "id": "reader",
			"seeds": writer.Address()})
	}, cg.ErrFailed, cg.ErrIDTaken)
	ends(writer, func() { _ = writer.Leave(patient(t)) }, cg.ErrLeft, cg.ErrLeft)
	closed := open(t, nil)
	ends(closed, func() { closed.Close() }, cg.ErrClosed, cg.ErrClosed)
	if printed := log.find(func(slog.Record) bool { return true }); printed != nil {
		t.Errorf("the package has logged %v", printed)
	}
}

// takenRange returns an address with a range of two ports, which the test has both taken.
func takenRange(t *testing.T) string {
	for {
		first := netip.MustParseAddrPort(silentSeed(t))
		next := netip.AddrPortFrom(first.Addr(), max(first.Port(), first.Port()+1))
		if socket, err := net.ListenPacket("udp", next.String()); err == nil {
			t.Cleanup(func() { socket.Close() })
			return fmt.Sprintf("%v-%d", first, next.Port())
		}
	}
}

func TestErrorsHaveTheCauseOfTheSystem(t *testing.T) {
	inUse := syscall.EADDRINUSE
	if runtime.GOOS == "windows" {
		inUse = 10048 // WSAEADDRINUSE
	}
	_, err := cg.Open(cg.Config{"bind": open(t, nil).Address()})
	fails(t, "a port in use", err, cg.ErrBind)
	if number := syscall.Errno(0); !errors.Is(err, inUse) || !errors.As(err, &number) {
		t.Errorf("a port in use: %v", err)
	}
	_, err = cg.Open(cg.Config{"bind": takenRange(t)})
	if !errors.Is(err, inUse) {
		t.Errorf("a range in use: %v", err)
	}
	_, err = cg.Open(cg.Config{"bind": "127.0.0.1:0", "keys_file": filepath.Join(t.TempDir(), "no")})
	if !errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		t.Errorf("a missing keys file: %v", err)
	}
}
