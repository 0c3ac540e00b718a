package clustergossip_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"runtime"
	"strings"
	"sync"
	"testing"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

// A context that ends while changes arrive ends only the wait: no change is lost or repeated.
func TestCancellationAtArrivalLosesNothing(t *testing.T) {
	const sets = 5000
	node := open(t, nil)
	subscription := subscribe(t, node, cg.Filter{Key: "key"})
	var seen uint64
	take := func(ctx context.Context) {
		changes, err := subscription.Take(ctx)
		if err != nil && !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
		for _, change := range changes {
			seen += change.Conflated
		}
	}
	for i := range sets {
		ctx, cancel := context.WithCancel(background)
		var both sync.WaitGroup
		both.Add(2)
		go func() { defer both.Done(); set(t, node, "key", cg.Int(i)) }()
		go func() { defer both.Done(); cancel() }()
		take(ctx)
		both.Wait()
	}
	for seen < sets {
		take(patient(t))
	}
	if seen != sets {
		t.Errorf("%d changes of %d sets", seen, sets)
	}
}

func TestWaitsForChangesEndWithTheNode(t *testing.T) {
	writer, reader := pair(t)
	ends := func(node *cg.Node, status cg.Status, end func()) {
		t.Helper()
		subscription := subscribe(t, node, cg.Filter{Key: "never"})
		waiting := make(chan error)
		go func() {
			_, err := subscription.Take(patient(t))
			waiting <- err
		}()
		end()
		fails(t, "take", <-waiting, status)
		_, err := subscription.Take(patient(t))
		fails(t, "another take", err, status)
	}
	ends(writer, cg.ErrLeft, func() { must(t, writer.Leave(patient(t))) })
	ends(reader, cg.ErrFailed, func() {
		// A later process with the same id takes over.
		witness := open(t, cg.Config{"cluster": clusterOf(t, reader), "seeds": reader.Address()})
		must(t, witness.WaitForMembers(patient(t), 2))
		open(t, cg.Config{"cluster": clusterOf(t, reader), "id": "reader",
			"seeds": witness.Address()})
	})
}

// broken is a slog handler that fails at its first record.
type broken struct {
	recorder
	once sync.Once
	fail func()
}

func (b *broken) Handle(ctx context.Context, record slog.Record) error {
	b.once.Do(b.fail)
	return b.recorder.Handle(ctx, record)
}

func TestLoggerThatEndsItsGoroutineCostsOneLine(t *testing.T) {
	node := open(t, cg.Config{"log_level": "trace"})
	log := broken{fail: runtime.Goexit}
	must(t, node.LogTo(patient(t), slog.New(&log)))
	until(t, "later lines are logged", func() bool {
		return log.find(func(slog.Record) bool { return true }) != nil
	})
}

func TestLoggerThatPanicsCostsOneLine(t *testing.T) {
	stderr := os.Stderr
	reader, writer, err := os.Pipe()
	must(t, err)
	os.Stderr = writer
	defer func() { os.Stderr = stderr }()

	node := open(t, cg.Config{"log_level": "trace"})
	log := broken{fail: func() { panic("of a logger") }}
	must(t, node.LogTo(patient(t), slog.New(&log)))
	open(t, cg.Config{"cluster": clusterOf(t, node), "seeds": node.Address()})
	until(t, "later lines are logged", func() bool {
		return log.find(func(slog.Record) bool { return true }) != nil
	})
	must(t, writer.Close())
	text, err := io.ReadAll(reader)
	if err != nil || !strings.Contains(string(text), "of a logger") {
		t.Errorf("stderr: %q, %v", text, err)
	}
}

func clusterOf(t *testing.T, node *cg.Node) string {
	t.Helper()
	name, err := node.Setting("cluster")
	must(t, err)
	return name
}
