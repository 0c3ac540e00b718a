package clustergossip_test

import (
	"strings"
	"testing"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

func TestDeferredCloseReportsOnlyAPanic(t *testing.T) {
	for _, panics := range []bool{false, true} {
		nodes := synced(t, cg.Config{}, cg.Config{})
		server, peer := nodes[0], nodes[1]
		_, err := server.RegisterService("web", "127.0.0.1:1", cg.NoProbe())
		must(t, err)
		until(t, "it is published", func() bool { return isPublished(peer, "web") })
		func() {
			defer func() { _ = recover() }()
			defer server.Close()
			if panics {
				panic("expected by the test")
			}
		}()
		until(t, "it is withdrawn", func() bool { return !isPublished(peer, "web") })
		reports, err := peer.ReadJournal(server.ID(), "cluster:exit", 0, 10)
		must(t, err)
		if (len(reports) == 1) != panics {
			t.Fatal(panics, reports)
		}
		const want = "panic\nservice web\nuptime "
		for _, report := range reports {
			if text, _ := cg.As[string](report.Value); !strings.Contains(text, want) {
				t.Fatal(text)
			}
		}
	}
}
