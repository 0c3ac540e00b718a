package clustergossip_test

import (
	"context"
	"errors"
	"io"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

func TestCommonEdgeCases(t *testing.T) {
	table, err := os.ReadFile("../../tests/edge-cases.txt")
	must(t, err)
	node := open(t, nil)
	must(t, node.WaitSynced(patient(t)))
	for row := range strings.Lines(string(table)) {
		words := strings.Fields(row)
		if len(words) == 0 || row[0] == '#' {
			continue
		}
		run := edgeOperations(patient(t), node, expandArgument(words[1]))[words[0]]
		if run == nil {
			t.Fatalf("unknown operation: %s", row)
		}
		outcome := &cg.Error{Name: "OK"}
		if err := run(); err != nil && !errors.As(err, &outcome) {
			t.Fatalf("%s%v", row, err)
		}
		if strings.TrimPrefix(outcome.Name, "GOSSIP_ERR_") != words[2] ||
			!strings.Contains(outcome.Message, strings.Join(words[3:], " ")) {
			t.Errorf("%sgot %v", row, outcome)
		}
	}
	fails(t, "the last rows close the node", node.Err(), cg.ErrClosed)
}

func expandArgument(word string) string {
	if digits, repeats := strings.CutPrefix(word, "x*"); repeats {
		count, _ := strconv.Atoi(digits)
		return strings.Repeat("x", count)
	}
	return strings.ReplaceAll(strings.Trim(word, `"`), `\0`, "\x00")
}

func edgeOperations(ctx context.Context, n *cg.Node, text string) map[string]func() error {
	number, _ := strconv.ParseInt(text, 10, 64)
	duration, one := time.Duration(number)*time.Microsecond, cg.Int(1)
	last := func(results ...any) error {
		err, _ := results[len(results)-1].(error)
		return err
	}
	closed := func(opened io.Closer, err error) error {
		if err != nil {
			return err
		}
		return opened.Close()
	}
	lead := func(name string, lease time.Duration) error {
		return n.Leading(ctx, name, cg.LeaderOptions{Quorum: cg.QuorumNone, Lease: lease},
			func(context.Context, *cg.Lead) error { return nil })
	}
	agreement := cg.Agreement{Key: "k", Tag: text}
	ban := cg.BanOptions{Duration: duration}
	return map[string]func() error{
		"set":            func() error { return last(n.Set(text, one)) },
		"share":          func() error { return last(n.Share(text, one)) },
		"append":         func() error { return last(n.Append(text, one, 0)) },
		"get":            func() error { return last(n.Get(text)) },
		"get_own":        func() error { return last(n.GetOwn(text)) },
		"get_shared":     func() error { return last(n.GetShared(text)) },
		"delete":         func() error { return n.Delete(text) },
		"merge":          func() error { return last(n.Merged(text, cg.MergeSum)) },
		"journal":        func() error { return last(n.ReadJournal(n.ID(), text, 0, 1)) },
		"set_ttl":        func() error { return last(n.Set("ttl", one, cg.TTL(duration))) },
		"share_ttl":      func() error { return last(n.Share("ttl", one, cg.TTL(duration))) },
		"keep":           func() error { return last(n.Append("keep", one, int(number))) },
		"owners":         func() error { return last(n.Owners("k", cg.Tagged(text))) },
		"owns":           func() error { return last(n.Owns("k", cg.Tagged(text))) },
		"owner_count":    func() error { return last(n.Owners("k", cg.Replicas(int(number)))) },
		"owners_changes": func() error { return closed(n.OwnersChanges(text)) },
		"consensus":      func() error { return closed(n.Consensus(agreement)) },
		"lead":           func() error { return lead(text, 0) },
		"lease":          func() error { return lead("lease", duration) },
		"leader":         func() error { return last(n.Leader(text)) },
		"ban":            func() error { return n.Ban(text) },
		"ban_for":        func() error { return n.BanWith("other", ban) },
		"setting":        func() error { return last(n.Setting(text)) },
		"reset":          func() error { return n.ResetSetting(text) },
		"members":        func() error { return last(n.Members()) },
		"roster":         func() error { return last(n.NextRoster(ctx, 0)) },
		"wait_synced":    func() error { return n.WaitSynced(ctx) },
		"close":          func() error { return n.Close() },
	}
}

func TestSharedValueFallsBackToTheDefault(t *testing.T) {
	node, unsynced := open(t, nil), open(t, cg.Config{"seeds": silentSeed(t)})
	must(t, node.WaitSynced(patient(t)))
	expect := func(node *cg.Node, expected int) {
		t.Helper()
		if found, err := cg.SharedValue(node, "limit", 7); found != expected || err != nil {
			t.Errorf("got %d, %v; expected %d", found, err, expected)
		}
	}
	expect(node, 7)
	expect(unsynced, 7)
	for i, value := range []cg.Value{cg.Text("many"), cg.Float(20), cg.Text("many")} {
		_, err := node.Share("limit", value)
		must(t, err)
		expect(node, []int{7, 20, 20}[i])
	}
	_, err := cg.SharedValue(node, "", 7)
	fails(t, "an empty key", err, cg.ErrInvalidKey)
}

func TestNilKeepsASettingAndResetRestoresIt(t *testing.T) {
	node := open(t, cg.Config{"tags": "role=web"})
	must(t, node.Reconfigure(cg.Config{"tags": nil}))
	expectSettings(t, node, map[string]string{"tags": "role=web"})
	must(t, node.ResetSetting("tags"))
	expectSettings(t, node, map[string]string{"tags": ""})
}

func TestLoadIsOverriddenByVariablesAndSettings(t *testing.T) {
	file := cg.Load{Path: t.TempDir() + "/app.conf", Section: "gossip", Format: "yaml",
		Overrides: cg.Options{Bind: "127.0.0.1:0", ID: "explicit"}}
	must(t, os.WriteFile(file.Path, []byte("gossip:\n  name: a\n  zone: a\n  id: a\n"), 0o600))
	t.Setenv("CLUSTER_GOSSIP_ZONE", "variable")
	node, err := cg.OpenEnv(file)
	must(t, err)
	defer node.Close()
	expectSettings(t, node, map[string]string{"name": "a", "zone": "variable", "id": "explicit"})
	fails(t, "a running node", node.Reconfigure(file), cg.ErrInvalidArgument)
}
