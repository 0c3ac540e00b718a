package clustergossip_test

import (
	"errors"
	"path/filepath"
	"testing"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

func TestSavedValueSurvivesARestartAndBeatsADefault(t *testing.T) {
	config := cg.Config{"cluster": cluster(), "shared_file": filepath.Join(t.TempDir(), "shared")}
	first := open(t, config)
	share(t, first, "limit", cg.Int(20))
	must(t, first.WaitSaved(patient(t)))
	second := open(t, config)
	for key, want := range map[string]cg.Int{"limit": 20, "other": 10} {
		seq, err := second.ShareDefault(key, cg.Int(10))
		must(t, err)
		if got := shared(t, second, key).Value; got != want || (seq != 0) != (want == 10) {
			t.Errorf("%s is %v with the sequence number %d, want %v", key, got, seq, want)
		}
	}
	must(t, second.Leave(patient(t)))
	if err := open(t, nil).WaitSaved(patient(t)); !errors.Is(err, cg.ErrBadSetting) {
		t.Errorf("waiting without a file gives %v", err)
	}
}
