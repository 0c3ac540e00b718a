package clustergossip_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

func settingsFile(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "node.conf")
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func TestFileThenVariablesThenProgram(t *testing.T) {
	path := settingsFile(t, "bind=127.0.0.1:0\ncluster=file\nzone=file\nname=file\n")
	t.Setenv("CLUSTER_GOSSIP_ZONE", "variable")
	t.Setenv("CLUSTER_GOSSIP_NAME", "variable")
	t.Setenv("UNRELATED", "\xff")
	program := cg.Options{Name: `"program" # as given`, Bind: "127.0.0.1:0"}
	opened := func(node *cg.Node, err error) *cg.Node {
		must(t, err)
		t.Cleanup(func() { node.Close() })
		return node
	}
	expect := func(node *cg.Node, cluster, zone, name string) {
		t.Helper()
		expectSettings(t, node, map[string]string{"cluster": cluster, "zone": zone, "name": name})
	}
	expect(opened(cg.OpenFile(path)), "file", "file", "file")
	expect(opened(cg.OpenEnv(cg.Config{"bind": "127.0.0.1:0"})), "default", "variable", "variable")
	expect(opened(cg.OpenFileAndEnv(path, cg.Config{"name": "earlier"}, nil, program)),
		"file", "variable", program.Name)
	expect(opened(cg.Open(program)), "default", "", program.Name)
}

func TestErrorsNameTheFileOrVariable(t *testing.T) {
	path := settingsFile(t, "cluster=shop\ngossip_fanout=many\n")
	if _, err := cg.OpenFile(path); !errors.Is(err, cg.ErrBadSetting) ||
		!strings.Contains(err.Error(), "node.conf") {
		t.Errorf("a wrong line: %v", err)
	}
	if _, err := cg.OpenFile(path + ".missing"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing file: %v", err)
	}
	t.Setenv("CLUSTER_GOSSIP_SEDES", "127.0.0.1:1")
	if _, err := cg.OpenEnv(); !errors.Is(err, cg.ErrUnknownSetting) ||
		!strings.Contains(err.Error(), "CLUSTER_GOSSIP_SEDES") {
		t.Errorf("a misspelt variable: %v", err)
	}
}
