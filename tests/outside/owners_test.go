package outside

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cespare/xxhash/v2"
	"github.com/dgryski/go-rendezvous"

	"outside/capi"
)

// reference ranks members with go-rendezvous, which knows only a winner. So each further place
// comes from a table that is built without the winners so far.
type reference struct {
	weights map[string]int
	table   *rendezvous.Rendezvous
	without map[string]*reference
}

func newReference(weights map[string]int) *reference {
	var names []string
	for id, weight := range weights {
		if weight > 0 {
			names = append(names, id)
		}
		for i := 1; i < weight; i++ {
			names = append(names, fmt.Sprint(id, "\x00", i))
		}
	}
	return &reference{weights, rendezvous.New(names, xxhash.Sum64String), map[string]*reference{}}
}

func (r *reference) owners(key string, count int) (ids []string) {
	for len(ids) < count {
		winner, _, _ := strings.Cut(r.table.Lookup(key), "\x00")
		if winner == "" {
			break
		}
		ids = append(ids, winner)
		if r.without[winner] == nil {
			rest := maps.Clone(r.weights)
			delete(rest, winner)
			r.without[winner] = newReference(rest)
		}
		r = r.without[winner]
	}
	return ids
}

// key gives texts and any bytes in turns. XXH64 treats lengths of 4, 8 and 32 bytes apart.
func key(number int, random *rand.ChaCha8) string {
	if number%2 == 0 {
		return fmt.Sprint("job-", number/2)
	}
	bytes := make([]byte, number/2%100)
	_, _ = random.Read(bytes)
	return string(bytes)
}

// compare requests the owners of the keys from all nodes in turns.
func compare(t *testing.T, nodes []capi.Node, want *reference, keys, count int, tag string) {
	t.Helper()
	random, firsts := rand.NewChaCha8([32]byte{}), map[string]bool{}
	for number := range keys {
		key, asked := key(number, random), number/2%len(nodes)
		ids := want.owners(key, count)
		if got := nodes[asked].Owners(key, count, tag); !slices.Equal(got, ids) {
			t.Fatalf("web-%d gives %q to %v, and go-rendezvous to %v", asked, key, got, ids)
		}
		place := slices.Index(ids, fmt.Sprint("web-", asked)) + 1
		if got := nodes[asked].Place(key, count, tag); got != place {
			t.Fatalf("web-%d has place %d for %q, whose owners are %v", asked, got, key, ids)
		}
		firsts[ids[0]] = true
	}
	if len(firsts) < 2 {
		t.Fatalf("only %v own keys", firsts)
	}
}

func TestOwnersEqualThoseOfGoRendezvous(t *testing.T) {
	nodes, weights := capi.Cluster(10, nil), map[string]int{}
	defer capi.Close(nodes...)
	for i := range nodes {
		weights[fmt.Sprint("web-", i)] = 1
	}
	want := newReference(weights)
	t.Run("first", func(t *testing.T) { compare(t, nodes, want, 1_000_000, 1, "") })
	t.Run("replicas", func(t *testing.T) { compare(t, nodes, want, 1_000_000, 3, "") })
	t.Run("more than members", func(t *testing.T) { compare(t, nodes, want, 2_000, 11, "") })
}

func TestOwnersWithWeightsAndTagsEqualThoseOfGoRendezvous(t *testing.T) {
	weights := []int{1, 2, 3, 0, 12, 100}
	roles := []string{"web", "db", "web", "web", "web", "db"}
	nodes := capi.Cluster(len(weights), func(i int) []string {
		return []string{fmt.Sprint("weight=", weights[i]), "tags=role=" + roles[i]}
	})
	defer capi.Close(nodes...)
	all, web := map[string]int{}, map[string]int{}
	for i, weight := range weights {
		all[fmt.Sprint("web-", i)] = weight
		if roles[i] == "web" {
			web[fmt.Sprint("web-", i)] = weight
		}
	}
	compare(t, nodes, newReference(all), 50_000, 3, "")
	compare(t, nodes, newReference(web), 50_000, 4, "role=web")
}
