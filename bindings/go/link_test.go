package clustergossip

import (
	"go/build"
	"slices"
	"strings"
	"testing"
)

func TestStaticTagLinksOneLibraryOnEachPlatform(t *testing.T) {
	for _, system := range []string{"linux", "darwin"} {
		for _, processor := range []string{"amd64", "arm64"} {
			target := build.Default
			target.GOOS, target.GOARCH, target.CgoEnabled = system, processor, true
			target.BuildTags = []string{"gossip_static"}
			found, err := target.ImportDir(".", 0)
			if err != nil {
				t.Fatal(err)
			}
			var libraries []string
			for _, flag := range found.CgoLDFLAGS {
				if name, ok := strings.CutPrefix(flag, "-lcluster_gossip"); ok {
					libraries = append(libraries, "libcluster_gossip"+name+".a")
				}
			}
			// The name that static-lib.sh gives it.
			expected := "libcluster_gossip_" + system + "_" + processor + ".a"
			if !slices.Equal(libraries, []string{expected}) {
				t.Errorf("%s/%s links %v, not %s", system, processor, libraries, expected)
			}
		}
	}
}
