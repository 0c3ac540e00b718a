// Measures owners, leaders and shared values beside ckit, hashicorp/raft, etcd and dskit, and
// prints a Markdown table. benches/README.md has the method.
//
//	jobs [--json FILE] [--etcd PROGRAM] [owners] [leader] [resign] [election] [rollout] [shared]
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math"
	"os"
	"slices"
	"strconv"
	"time"

	"outside/lab"
)

// row is one measurement. A missing figure was not measured.
type row struct {
	Name    string   `json:"name"`
	Mark    string   `json:"mark"`
	Members int      `json:"members"`
	Ours    *float64 `json:"ours"`
	Peer    *float64 `json:"peer"`
	Library string   `json:"library,omitempty"`
}

func figures(mark string, members int, ours float64, peer ...float64) row {
	r := row{Mark: mark, Members: members, Ours: &ours}
	if len(peer) > 0 {
		r.Peer = &peer[0]
	}
	return r
}

func cell(figure *float64) string {
	switch {
	case figure == nil:
		return "-"
	case math.Abs(*figure) >= 100:
		return strconv.FormatFloat(*figure, 'f', 0, 64)
	}
	return strconv.FormatFloat(*figure, 'g', 4, 64)
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

func ms(d time.Duration) float64 { return d.Seconds() * 1000 }

var parts = map[string]struct {
	library string
	measure func() []row
}{
	"owners":   {"ckit", measureOwners},
	"leader":   {"raft", measureLeader},
	"election": {"etcd", measureElection},
	"resign":   {"raft", measureResignation},
	"rollout":  {"etcd", measureRollout},
	"shared":   {"dskit", measureShared},
}

func main() {
	if role, isCandidate := lab.OwnRole(); isCandidate && role.Library == "raft" {
		vote(role)
	} else if isCandidate && role.Library == "etcd" {
		campaign(role)
	} else if isCandidate {
		lab.Stand(role)
	}
	file := flag.String("json", "", "also write the rows to this file")
	flag.Parse()
	names := flag.Args()
	if len(names) == 0 {
		names = []string{"owners", "leader", "resign", "election", "rollout", "shared"}
	}
	for _, name := range names {
		if _, isKnown := parts[name]; !isKnown {
			fmt.Fprintf(os.Stderr, "there are no rows %q: name one of %q\n",
				name, slices.Sorted(maps.Keys(parts)))
			os.Exit(2)
		}
	}
	lab.Isolate()
	fmt.Println("| name | measurement | members | ours | other | library |")
	fmt.Println("| --- | --- | ---: | ---: | ---: | --- |")
	var rows []row
	for _, name := range names {
		for _, r := range parts[name].measure() {
			r.Name = name
			if r.Peer != nil {
				r.Library = parts[name].library
			}
			fmt.Printf("| `%s` | %s | %d | %s | %s | %s |\n",
				name, r.Mark, r.Members, cell(r.Ours), cell(r.Peer), r.Library)
			rows = append(rows, r)
		}
	}
	if *file != "" {
		must(0, os.WriteFile(*file, must(json.MarshalIndent(rows, "", " ")), 0o644))
	}
}
