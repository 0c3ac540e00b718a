package main

// Members as real processes, their origin, and clients.

import (
	"bufio"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

const (
	// With this variable, the test binary is a member.
	memberVariable = "CACHE_TEST_MEMBER"
	// Timeout of a wait that hangs: far longer than any step takes, on any machine.
	patience = 120 * time.Second
)

var client = &http.Client{Timeout: patience, Transport: &http.Transport{MaxIdleConnsPerHost: 8}}

func TestMain(m *testing.M) {
	if os.Getenv(memberVariable) != "" {
		// A test that panics runs no cleanup, but its end closes this input.
		go func() { io.Copy(io.Discard, os.Stdin); os.Exit(1) }()
		main()
		return
	}
	os.Exit(m.Run())
}

type member struct {
	id, url string
	process *exec.Cmd
	// Set before the signal. From then on, a connection to the member may fail.
	ending atomic.Bool
}

type fleet struct {
	t      *testing.T
	origin *httptest.Server
	// A member without the role: the seed, and the source of the expected owners.
	node     *cg.Node
	settings cg.Config

	mu      sync.Mutex
	members []*member
	// Requests at the origin, by key.
	loads map[string]int
}

func newFleet(t *testing.T) *fleet {
	f := &fleet{t: t, loads: map[string]int{}}
	f.origin = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		key := r.URL.Path[1:]
		f.mu.Lock()
		f.loads[key]++
		f.mu.Unlock()
		switch key {
		case "missing":
			http.NotFound(w, r)
		case "large":
			w.Write(make([]byte, valueMax+1))
		default:
			io.WriteString(w, "value of "+key)
		}
	}))
	t.Cleanup(f.origin.Close)
	// A busy machine must not make a member look dead. A killed one refuses, which is found fast.
	f.settings = cg.Config{"cluster": "cache-" + rand.Text(), "bind": "127.0.0.1:0",
		"suspicion_min": "30s", "suspicion_silent": "30s", "suspicion_stalled": "30s"}
	node, err := cg.Open(f.settings)
	f.must(err)
	t.Cleanup(func() { node.Close() })
	f.node, f.settings["seeds"] = node, node.Address()
	return f
}

func (f *fleet) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fleet) until(what string, holds func() bool) {
	f.t.Helper()
	for deadline := time.Now().Add(patience); !holds(); time.Sleep(20 * time.Millisecond) {
		if f.t.Failed() || time.Now().After(deadline) {
			f.t.Fatalf("%s: does not come to hold", what)
		}
	}
}

// add starts a member, and gives it to the clients when it is ready.
func (f *fleet) add(id string) *member {
	f.t.Helper()
	process := exec.CommandContext(f.t.Context(), os.Args[0],
		"-origin", f.origin.URL, "-drain", patience.String())
	process.Env = []string{memberVariable + "=1", "CLUSTER_GOSSIP_ID=" + id}
	for name, value := range f.settings {
		process.Env = append(process.Env,
			fmt.Sprint("CLUSTER_GOSSIP_", strings.ToUpper(name), "=", value))
	}
	process.Stderr = os.Stderr
	_, err := process.StdinPipe()
	f.must(err)
	output, err := process.StdoutPipe()
	f.must(err)
	f.must(process.Start())
	f.t.Cleanup(func() { process.Wait() })
	line, err := bufio.NewReader(output).ReadString('\n')
	f.must(err)
	m := &member{id: id, url: strings.Fields(line)[1], process: process}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.members = append(f.members, m)
	return m
}

// end signals members at once and waits for their exit. Clients use them until then.
func (f *fleet) end(signal os.Signal, members ...*member) {
	f.t.Helper()
	for _, m := range members {
		m.ending.Store(true)
		f.must(m.process.Process.Signal(signal))
	}
	for _, m := range members {
		if err := m.process.Wait(); signal != os.Kill {
			f.must(err)
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.members = slices.DeleteFunc(f.members, func(m *member) bool { return m.ending.Load() })
}

func (f *fleet) running() []*member {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.members)
}

func (f *fleet) loadsOf(key string) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.loads[key]
}

func get(url string) (status int, body string, err error) {
	response, err := client.Get(url)
	if err != nil {
		return 0, "", err
	}
	defer response.Body.Close()
	read, err := io.ReadAll(response.Body)
	return response.StatusCode, string(read), err
}

// read reads a key at a member. Only the connection to a member that ends may fail.
func (f *fleet) read(m *member, key string) {
	status, body, err := get(m.url + "/cache/" + key)
	if err != nil && m.ending.Load() {
		return
	}
	if err != nil || status != http.StatusOK || body != "value of "+key {
		f.t.Errorf("%s answers %d %q for %s: %v", m.id, status, body, key, err)
	}
}

// load reads the keys at all members until stop is called. It counts the rounds of each client.
func (f *fleet) load(keys []string) (rounds []atomic.Int64, stop func()) {
	rounds = make([]atomic.Int64, 3)
	var clients sync.WaitGroup
	var over atomic.Bool
	for at := range rounds {
		clients.Go(func() {
			for round := 0; !over.Load() && !f.t.Failed(); round++ {
				for turn, key := range keys {
					members := f.running()
					f.read(members[(at+round+turn)%len(members)], key)
					time.Sleep(time.Millisecond)
				}
				rounds[at].Add(1)
			}
		})
	}
	return rounds, func() { over.Store(true); clients.Wait() }
}

// placed reports whether each key has a copy at its two owners, and at no other member.
func (f *fleet) placed(keys []string) bool {
	members := f.running()
	if all, _ := f.node.Owners("", cg.Replicas(9), cg.Tagged(role)); len(all) != len(members) {
		return false
	}
	for _, key := range keys {
		owners, err := f.node.Owners(key, cg.Replicas(2), cg.Tagged(role))
		f.must(err)
		for _, m := range members {
			status, _, err := get(m.url + "/copy/" + key)
			f.must(err)
			owns := slices.ContainsFunc(owners, func(o cg.Member) bool { return o.ID == m.id })
			if owns != (status == http.StatusOK) {
				return false
			}
		}
	}
	return true
}
