package main

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"syscall"
	"testing"
)

func numbered(prefix string) (keys []string) {
	for number := range 24 {
		keys = append(keys, fmt.Sprint(prefix, number))
	}
	return keys
}

func TestCacheKeepsServingWhileMembersComeAndGo(t *testing.T) {
	f := newFleet(t)
	// No client reads the cold keys meanwhile, so only the members can keep them in the cache.
	hot, cold := numbered("hot-"), numbered("cold-")
	keys := slices.Concat(hot, cold)
	a := f.add("a")
	f.until("a owns keys", func() bool { return f.placed(nil) })
	for _, key := range keys {
		f.read(a, key)
	}
	rounds, stop := f.load(hot)
	defer stop()
	settle := func(step string) {
		t.Helper()
		f.until("copies are at their owners after "+step, func() bool { return f.placed(keys) })
		for at := range rounds {
			before := rounds[at].Load()
			f.until("clients go on after "+step, func() bool { return rounds[at].Load() > before })
		}
	}
	loadedOnce := func(keys []string) {
		t.Helper()
		for _, key := range keys {
			if loads := f.loadsOf(key); loads != 1 {
				t.Errorf("the origin has served %s %d times", key, loads)
			}
		}
	}
	add := func(id string) *member {
		t.Helper()
		m := f.add(id)
		settle("adding " + id)
		return m
	}

	b, c, d := add("b"), add("c"), add("d")
	f.end(syscall.SIGTERM, a)
	settle("draining a")
	f.end(os.Kill, b)
	settle("killing b")
	e, _ := add("e"), add("b")
	loadedOnce(hot)

	// Both owners of some keys go, so replicas alone would lose them.
	f.end(syscall.SIGTERM, c, d)
	settle("draining c and d")
	for _, key := range cold {
		f.read(e, key)
	}
	loadedOnce(cold)

	stop()
	f.end(syscall.SIGTERM, f.running()...)
}

func TestCacheReportsWhatItCannotServe(t *testing.T) {
	f := newFleet(t)
	a := f.add("a")
	for key, expected := range map[string]int{
		"missing": http.StatusNotFound,
		"large":   http.StatusBadGateway,
		"%2E%2E":  http.StatusBadRequest,
		"a%2Fb":   http.StatusOK,
	} {
		if status, _, err := get(a.url + "/cache/" + key); status != expected {
			t.Errorf("the status of %s is %d, not %d: %v", key, status, expected, err)
		}
	}
}
