// Times the calls that run.py asks for, in Go. README.md has the protocol.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
	"github.com/redis/go-redis/v9"
)

var ctx = context.Background()

// document is the type of the JSON texts of table.py.
type document struct {
	Items []struct {
		ID     int      `json:"id"`
		Name   string   `json:"name"`
		Active bool     `json:"active"`
		Score  float64  `json:"score"`
		Tags   []string `json:"tags"`
	} `json:"items"`
}

func check(err error) {
	if err != nil && err != redis.Nil {
		log.Fatal(err)
	}
}

func must[T any](result T, err error) T {
	check(err)
	return result
}

func found[T any](result T, isFound bool, err error) T {
	check(err)
	if !isFound {
		log.Fatal("the scene lacks the key")
	}
	return result
}

func readEvents(node *cg.Node, prefix string) {
	subscription := must(node.Subscribe(cg.Filter{Prefix: prefix, Initial: true}))
	defer subscription.Close()
	for change, err := range subscription.All(ctx) {
		if check(err); change.Kind == cg.KindInitialDone {
			return
		}
	}
}

func prepareRedis(server *redis.Client, command string, value []byte) func() {
	if hash, is := strings.CutPrefix(command, "HGETALL "); is {
		return func() { check(server.HGetAll(ctx, hash).Err()) }
	}
	var words []any
	for word := range strings.FieldsSeq(command) {
		words = append(words, word)
	}
	if len(value) > 0 {
		words = append(words, value)
	}
	return func() { check(server.Do(ctx, words...).Err()) }
}

func prepare(node *cg.Node, operation, key string, value cg.Bytes) func() {
	var parsed document
	switch operation {
	case "view-count":
		view := must(node.ViewPrefix(key, cg.ViewHandlers{}))
		return func() { must(view.Len()) }
	case "shared-view-count":
		view := must(node.ViewShared(key, cg.ViewHandlers{}))
		return func() { must(view.Len()) }
	case "encode", "set-json":
		check(json.Unmarshal(value, &parsed))
	}
	return map[string]func(){
		"encode":     func() { must(json.Marshal(&parsed)) },
		"decode":     func() { check(json.Unmarshal(value, new(document))) },
		"set":        func() { must(node.Set(key, value)) },
		"set-delete": func() { must(node.Set(key, value)); check(node.Delete(key)) },
		"set-json":   func() { must(node.Set(key, must(cg.JSONOf(&parsed)))) },
		"get":        func() { found(node.GetFrom("peer", key)) },
		"get-all":    func() { must(node.Get(key)) },
		"get-json": func() {
			check(found(node.GetShared(key)).Value.(cg.JSON).Into(new(document)))
		},
		"share":         func() { must(node.Share(key, value)) },
		"flag":          func() { must(cg.SharedValue(node, key, false)) },
		"prefix":        func() { must(node.Entries(key)) },
		"shared-prefix": func() { must(node.SharedEntries(key)) },
		"view-open":     func() { check(must(node.ViewPrefix(key, cg.ViewHandlers{})).Close()) },
		"events":        func() { readEvents(node, key) },
		"append":        func() { must(node.Append(key, value, 10)) },
		"journal":       func() { must(node.ReadJournal("peer", key, 0, 1000)) },
		"send":          func() { must(node.Send(cg.ToAll(), key, value)) },
		"request":       func() { must(node.Request(ctx, cg.ToMember("peer"), key, value)) },
		"merged":        func() { must(node.Merged(key, cg.MergeSum)) },
		"members":       func() { must(node.Members()) },
		"owns":          func() { must(node.Owns(key)) },
		"leader":        func() { found(node.Leader(key)) },
		"pick":          func() { must(node.Service(key).Pick()) },
		"pick-key":      func() { must(node.Service(key).Pick(cg.ByKey(string(value)))) },
		"metrics":       func() { must(node.MetricsText()) },
	}[operation]
}

func main() {
	node := must(cg.Join(ctx, os.Args[1]))
	defer node.Close()
	server := redis.NewClient(&redis.Options{Addr: "127.0.0.1:6379"})
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		words := strings.Split(lines.Text(), "\t")
		call := prepare(node, words[0], words[1], []byte(words[2]))
		if words[0] == "redis" {
			call = prepareRedis(server, words[1], []byte(words[2]))
		}
		start := time.Now()
		for range must(strconv.Atoi(words[3])) {
			call()
		}
		fmt.Println(time.Since(start).Nanoseconds())
	}
}
