package clustergossip_test

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

var anyPort = cg.Config{"bind": "127.0.0.1:0"}

// join starts a cluster of one node, and closes it at the end of the test.
func join(ctx context.Context, t testing.TB) *cg.Node {
	t.Helper()
	node, err := cg.Join(ctx, cluster(), anyPort)
	must(t, err)
	t.Cleanup(func() { node.Close() })
	return node
}

// next receives from a channel, or waits until it is closed.
func next[T any](t testing.TB, what string, channel <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-channel:
	case <-patient(t).Done():
		t.Fatalf("still waiting for %s", what)
	}
	return value
}

// neverSynced returns settings with which a node never syncs.
func neverSynced(t *testing.T) cg.Config {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { silent.Close() })
	return cg.Config{"bind": "127.0.0.1:0", "seeds": silent.Addr().String()}
}

func TestJoinLayersVariablesOverridesAndName(t *testing.T) {
	for _, name := range []string{"CLUSTER", "NAME", "ZONE"} {
		t.Setenv("CLUSTER_GOSSIP_"+name, "variable")
	}
	name := cluster()
	node, err := cg.Join(patient(t), name, anyPort, cg.Options{Zone: "override", Cluster: "other"})
	must(t, err)
	defer node.Close()
	wanted := map[string]string{"name": "variable", "zone": "override", "cluster": name}
	for setting, want := range wanted {
		if got, err := node.Setting(setting); got != want {
			t.Errorf("%s is %q (%v), not %q", setting, got, err, want)
		}
	}
}

func TestDefaultsSettingAcceptsOnly2(t *testing.T) {
	node, err := cg.Open(cg.Options{Bind: "127.0.0.1:0", Defaults: 2})
	must(t, err)
	must(t, node.Close())
	_, err = cg.Open(cg.Options{Bind: "127.0.0.1:0", Defaults: 1})
	failsWith(t, err, cg.ErrBadSetting, "defaults")
}

func TestJoinEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithTimeout(patient(t), 50*time.Millisecond)
	defer cancel()
	node, err := cg.Join(ctx, cluster(), neverSynced(t))
	if node != nil || !errors.Is(err, context.DeadlineExceeded) {
		t.Fatal(node, err)
	}
}

// lineChannel receives the lines of a logger, and drops those that do not fit.
type lineChannel chan string

func (c lineChannel) Write(line []byte) (int, error) {
	select {
	case c <- string(line):
	default:
	}
	return len(line), nil
}

func TestJoinLogsToTheDefaultLoggerAfterItsContext(t *testing.T) {
	lines := make(lineChannel, 100)
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(lines, nil)))
	ctx, cancel := context.WithCancel(patient(t))
	node := join(ctx, t)
	cancel()
	_, err := node.Share("flag", cg.Text("ture"))
	must(t, err)
	_, err = cg.SharedValue(node, "flag", false)
	must(t, err)
	for !strings.Contains(next(t, "the warning", lines), "is ignored") {
	}
}

func TestSharedValueParsesText(t *testing.T) {
	node := open(t, nil)
	must(t, node.WaitSynced(patient(t)))
	_, err := node.Share("limit", cg.Text("42"))
	must(t, err)
	number, _ := cg.SharedValue(node, "limit", -1)
	text, _ := cg.SharedValue(node, "limit", "")
	truth, _ := cg.SharedValue(node, "limit", true)
	if number != 42 || text != "42" || !truth {
		t.Errorf("the values are %v, %q and %v", number, text, truth)
	}
}

func TestPanicsOfHandlersAreContained(t *testing.T) {
	ctx := patient(t)
	node := open(t, nil)
	must(t, node.WaitSynced(ctx))
	must(t, node.OnRequest(ctx, "t", func(cg.Change) (cg.Value, error) { panic("on purpose") }))
	seen := make(chan cg.Change, 2)
	handler := func(change cg.Change) { seen <- change; panic("on purpose") }
	view, err := node.View("key", cg.ViewHandlers{Added: handler, Changed: handler})
	must(t, err)
	defer view.Close()
	for i := range 2 {
		_, err := node.Request(ctx, cg.ToAny(), "t", cg.Int(0))
		failsWith(t, err, cg.ErrRequestFailed, "on purpose")
		set(t, node, "key", cg.Int(i))
		receive(t, seen)
	}
}

func TestPanickingJobIsRetriedUnlessThatIsOff(t *testing.T) {
	ctx, cancel := context.WithCancel(patient(t))
	defer cancel()
	node, failure, runs := open(t, nil), errors.New("broken"), 0
	err := node.RunAsLeader(ctx, "retried", steadyJob, func(context.Context, *cg.Lead) error {
		if runs++; runs == 1 {
			panic("on purpose")
		}
		cancel()
		return nil
	})
	if !errors.Is(err, context.Canceled) || runs != 2 {
		t.Fatal(runs, err)
	}
	options := steadyJob
	options.NoRetry = true
	err = node.RunAsLeader(patient(t), "once", options,
		func(context.Context, *cg.Lead) error { return failure })
	if err != failure {
		t.Fatal(err)
	}
}

func TestNodeLeavesWhenTheContextOfLeaveEnds(t *testing.T) {
	nodes := synced(t, cg.Config{"leave_timeout": "10m"}, cg.Config{})
	started, release := make(chan struct{}), make(chan struct{})
	defer close(release)
	must(t, nodes[0].OnRequest(patient(t), "t", func(cg.Change) (cg.Value, error) {
		close(started)
		<-release
		return nil, nil
	}))
	_, err := nodes[0].Send(cg.ToAll(), "t", cg.Int(0))
	must(t, err)
	next(t, "the handler", started)
	left := subscribe(t, nodes[1], cg.Filter{Kinds: cg.KindMemberLeft})
	ctx, cancel := context.WithTimeout(patient(t), 50*time.Millisecond)
	defer cancel()
	if err := nodes[0].Leave(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatal(err)
	}
	collect(t, left, 1)
}
