// Command peer is the Go peer: one command a line on its input, one answer a line
// (../../README.md).
package main

import (
	"bufio"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/url"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

// feed is a subscription: its changes, and what ends it.
type feed struct {
	changes <-chan cg.Change
	cancel  context.CancelFunc
}

var (
	nodes   = map[string]*cg.Node{}
	feeds   = map[string]feed{}
	folds   = map[string]func() (cg.Int, error, bool){}
	views   = map[string]chan string{}
	watches = map[string]*cg.Consensus{}
	ctx     = context.Background()
)

var merges = map[string]cg.Merge{
	"max": cg.MergeMax, "min": cg.MergeMin, "sum": cg.MergeSum, "count": cg.MergeCount,
	"version": cg.MergeVersion, "union": cg.MergeUnion,
	"max_real": cg.MergeMaxReal, "min_real": cg.MergeMinReal, "sum_real": cg.MergeSumReal,
}

// must ends the peer if a command is malformed. The library's errors are answers instead.
func must[T any](value T, err error) T {
	if err != nil {
		fmt.Fprintln(os.Stderr, "peer: malformed command:", err)
		os.Exit(1)
	}
	return value
}

func decode(word string) string {
	if word == "-" {
		return ""
	}
	return must(url.PathUnescape(word))
}

func encode(text string) string {
	var out strings.Builder
	for _, b := range []byte(text) {
		if b > ' ' && b < 127 && b != '%' && b != '-' {
			out.WriteByte(b)
		} else {
			fmt.Fprintf(&out, "%%%02X", b)
		}
	}
	return orElse(out.String(), "-")
}

func orElse(text, other string) string {
	if text == "" {
		return other
	}
	return text
}

func integer(word string) int64 { return must(strconv.ParseInt(word, 10, 64)) }

func parse(kind, word string) cg.Value {
	if typeURL, isMessage := strings.CutPrefix(kind, "message:"); isMessage {
		return cg.Message{TypeURL: typeURL, Bytes: must(hex.DecodeString(word))}
	}
	switch kind {
	case "bytes":
		return cg.Bytes(must(hex.DecodeString(word)))
	case "text":
		return cg.Text(word)
	case "json":
		var value any
		must(0, json.Unmarshal([]byte(word), &value))
		return must(cg.JSONOf(value))
	case "bool":
		return cg.Bool(must(strconv.ParseBool(word)))
	case "int":
		return cg.Int(integer(word))
	case "double":
		return cg.Float(must(strconv.ParseFloat(word, 64)))
	}
	return must[cg.Value](nil, errors.New(kind))
}

func show(value cg.Value) string {
	switch value := value.(type) {
	case cg.Bytes:
		return "bytes " + orElse(hex.EncodeToString(value), "-")
	case cg.Text:
		return "text " + encode(string(value))
	case cg.Bool:
		return fmt.Sprint("bool ", bool(value))
	case cg.Int:
		return fmt.Sprint("int ", int64(value))
	case cg.Float:
		return fmt.Sprint("double ", float64(value))
	case cg.JSON:
		var decoded any
		must(0, value.Into(&decoded))
		return "json " + encode(string(must(json.Marshal(decoded))))
	case cg.Message:
		return "message:" + value.TypeURL + " " + orElse(hex.EncodeToString(value.Bytes), "-")
	}
	return "none"
}

var capital = regexp.MustCompile("([a-z])([A-Z])")

func showChange(change cg.Change) string {
	kind := strings.ToLower(capital.ReplaceAllString(change.Kind.String(), "${1}_$2"))
	switch {
	case change.Kind == cg.KindEntryChanged, change.Kind == cg.KindAppended:
		return strings.Join(
			[]string{kind, encode(change.Member), encode(change.Key), show(change.Value)}, " ")
	case change.Kind == cg.KindEntryDeleted:
		return strings.Join([]string{kind, encode(change.Member), encode(change.Key)}, " ")
	case change.Kind == cg.KindMerged:
		return strings.Join([]string{kind, encode(change.Key), show(change.Value)}, " ")
	case change.Kind == cg.KindTopology:
		return fmt.Sprint(kind, " ", len(change.Topology().Members), " ", change.Topology().Hash)
	case change.Kind&cg.KindMembers != 0:
		return kind + " " + encode(change.Member)
	}
	return kind
}

func open(name string, settings []string) error {
	config := cg.Config{}
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		config[key] = value
	}
	node, err := cg.Open(config)
	if err == nil {
		nodes[name] = node
	}
	return err
}

func subscribe(node *cg.Node, name, kinds, member, key, flags string) error {
	masks := map[string]cg.Kind{
		"entries": cg.KindEntries, "members": cg.KindMembers, "node": cg.KindNode,
		"all": cg.KindAll,
	}
	filter := cg.Filter{
		Kinds:   masks[kinds],
		Member:  member,
		Key:     key,
		Initial: strings.Contains(flags, "initial"),
		NoSelf:  strings.Contains(flags, "no_self"),
	}
	if strings.Contains(flags, "prefix") {
		filter.Key, filter.Prefix = "", key
	}
	return feedFrom(node, name, filter)
}

func feedFrom(node *cg.Node, name string, filter cg.Filter) error {
	ctx, cancel := context.WithCancel(ctx)
	changes, err := node.Changes(ctx, filter)
	feeds[name] = feed{changes, cancel}
	return err
}

func follow(node *cg.Node, name, key, member string, skip int) error {
	read, err := node.ReadJournal(member, key, 0, skip)
	if err != nil {
		return err
	}
	after := map[string]uint64{}
	for _, entry := range read {
		after[member] = entry.Seq
	}
	return feedFrom(node, name,
		cg.Filter{Kinds: cg.KindAppended, Key: key, Initial: true, After: after})
}

func journal(node *cg.Node, member, key string) (string, error) {
	entries, err := node.ReadJournal(member, key, 0, 100)
	var words []string
	for _, entry := range entries {
		if entry.Gap {
			words = append(words, "gap")
		}
		words = append(words, show(entry.Value))
	}
	return orElse(strings.Join(words, " "), "none"), err
}

func setSame(node *cg.Node, key string, value cg.Value) (string, error) {
	before, _, err := node.GetOwn(key)
	if err != nil {
		return "", err
	}
	seq, err := node.Set(key, value, cg.IfChanged())
	if seq != before.Seq {
		return "error SEQUENCE_CHANGED", err
	}
	return "", err
}

func get(node *cg.Node, member, key string) (string, error) {
	read := func() (cg.Entry, bool, error) { return node.GetFrom(member, key) }
	if member == "own" {
		read = func() (cg.Entry, bool, error) { return node.GetOwn(key) }
	}
	entry, _, err := read()
	return show(entry.Value), err
}

func member(node *cg.Node, id string) (string, error) {
	members, err := node.Members(cg.Departed())
	for _, member := range members {
		if member.ID == id {
			return member.Status.String(), err
		}
	}
	return "none", err
}

func bans(node *cg.Node) (string, error) {
	bans, err := node.Bans()
	var words []string
	for _, ban := range bans {
		words = append(words, strings.TrimSuffix(ban.Member+":"+ban.By+":"+ban.Reason, ":"))
	}
	return orElse(strings.Join(words, " "), "none"), err
}

func statistic(node *cg.Node, member, name string) (string, error) {
	heartbeats, err := node.Heartbeats()
	statistics, published := heartbeats[member]
	value, found := statistics[name]
	switch {
	case !published:
		return "no_heartbeat", err
	case !found:
		return "none", err
	}
	return fmt.Sprint(value), err
}

func subscribeMerged(node *cg.Node, name, key, how string) error {
	subscription, err := node.MergedChanges(key, merges[how])
	if err != nil {
		return err
	}
	changes := make(chan cg.Change)
	feeds[name] = feed{changes, func() { subscription.Close() }}
	go func() {
		defer close(changes)
		for batch, err := subscription.Take(ctx); err == nil; batch, err = subscription.Take(ctx) {
			for _, change := range batch {
				changes <- change
			}
		}
	}()
	return nil
}

func multiply(entries map[string]cg.Entry) cg.Int {
	product := cg.Int(1)
	for _, entry := range entries {
		product *= entry.Value.(cg.Int)
	}
	return product
}

func view(node *cg.Node, name, what, key string) (err error) {
	steps := make(chan string, 100)
	views[name] = steps
	note := func(step string) func(cg.Change) {
		return func(it cg.Change) {
			words := []string{step, encode(it.Member), encode(it.Key), show(it.Value)}
			steps <- strings.Join(words, " ")
		}
	}
	handlers := cg.ViewHandlers{
		Added: note("added"), Changed: note("changed"), Removed: note("removed"),
	}
	switch what {
	case "key":
		_, err = node.View(key, handlers)
	case "prefix":
		_, err = node.ViewPrefix(key, handlers)
	default:
		_, err = node.ViewShared(key, handlers)
	}
	return err
}

func listEntries(node *cg.Node, what, prefix string) (string, error) {
	read := func(prefix string) ([]cg.Entry, error) { return node.Entries(prefix) }
	if what == "shared" {
		read = node.SharedEntries
	}
	entries, err := read(prefix)
	var words []string
	for _, entry := range entries {
		words = append(words, encode(entry.Member)+"/"+encode(entry.Key))
	}
	return orElse(strings.Join(words, " "), "none"), err
}

func consensus(node *cg.Node, name string, words []string) error {
	on := cg.Agreement{KeyPart: cg.KeyPart{Key: words[0]}}
	if len(words) > 1 {
		on.Field = words[1]
	}
	if len(words) > 2 {
		on.Also = []cg.KeyPart{{Key: words[2], Field: words[3]}}
	}
	watch, err := node.Consensus(on)
	watches[name] = watch
	return err
}

func nextAgreed(watch *cg.Consensus, timeoutMs int64) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(timeoutMs)*time.Millisecond)
	defer cancel()
	entry, err := watch.WaitNext(ctx)
	if errors.Is(err, context.DeadlineExceeded) {
		return "none", nil
	}
	return show(entry.Value), err
}

func topology(node *cg.Node) (string, error) {
	topology, err := node.Topology()
	if err != nil {
		return "", err
	}
	var ids []string
	for _, member := range topology.Members {
		ids = append(ids, encode(member.ID))
	}
	return strings.Join(ids, " "), nil
}

// run executes a command. An empty answer means "ok".
func run(command, name string, words []string) (string, error) {
	node := nodes[name]
	switch command {
	case "open":
		return "", open(name, words)
	case "address":
		return node.Address(), nil
	case "wait_members":
		return "", node.WaitForMembers(ctx, int(integer(words[0])))
	case "wait_synced":
		return "", node.WaitSynced(ctx)
	case "state":
		state, err := node.State()
		return state.String(), err
	case "member":
		return member(node, words[0])
	case "subscribe":
		return "", subscribe(node, words[0], words[1], words[2], words[3], words[4])
	case "append":
		_, err := node.Append(words[0], parse(words[1], words[2]), int(integer(words[3])))
		return "", err
	case "echo":
		echo := func(request cg.Change) (cg.Value, error) { return request.Value, nil }
		return "", node.OnRequest(ctx, words[0], echo)
	case "request":
		reply, err := node.Request(ctx, cg.ToMember(words[0]), words[1], parse(words[2], words[3]))
		return show(reply.Value), err
	case "journal":
		return journal(node, words[0], words[1])
	case "journal_delete":
		return "", node.DeleteJournal(words[0])
	case "follow":
		return "", follow(node, words[0], words[1], words[2], int(integer(words[3])))
	case "unsubscribe":
		feeds[name].cancel()
		for range feeds[name].changes {
			// The channel is closed when the subscription has ended.
		}
		return "", nil
	case "event":
		if change, more := <-feeds[name].changes; more {
			return showChange(change), nil
		}
		return "closed", nil
	case "set":
		_, err := node.Set(words[0], parse(words[1], words[2]))
		return "", err
	case "set_ttl":
		ttl := time.Duration(integer(words[3])) * time.Millisecond
		_, err := node.Set(words[0], parse(words[1], words[2]), cg.TTL(ttl))
		return "", err
	case "set_same":
		return setSame(node, words[0], parse(words[1], words[2]))
	case "delete":
		return "", node.Delete(words[0])
	case "get":
		return get(node, words[0], words[1])
	case "count":
		entries, err := node.Get(words[0])
		return fmt.Sprint(len(entries)), err
	case "reconfigure":
		return "", node.Reconfigure(cg.Config{words[0]: words[1]})
	case "ban":
		return "", node.Ban(words[0])
	case "ban_for":
		duration := time.Duration(integer(words[2])) * time.Millisecond
		return "", node.BanWith(words[0], cg.BanOptions{Reason: words[1], Duration: duration})
	case "forget":
		return "", node.Forget(words[0])
	case "merged":
		value, err := node.Merged(words[0], merges[words[1]])
		return show(value), err
	case "subscribe_merged":
		return "", subscribeMerged(node, words[0], words[1], words[2])
	case "fold":
		folds[words[0]], _ = iter.Pull2(cg.Fold(ctx, node, words[1], multiply))
		return "", nil
	case "folded":
		product, err, _ := folds[name]()
		return show(product), err
	case "view":
		return "", view(node, words[0], words[1], words[2])
	case "viewed":
		return <-views[name], nil
	case "entries":
		return listEntries(node, words[0], words[1])
	case "rank":
		return rank(node, words[0], int(integer(words[1])), words[2], words[3])
	case "unban":
		return "", node.Unban(words[0])
	case "bans":
		return bans(node)
	case "set_statistic":
		if words[1] == "" {
			return "", node.DeleteStatistic(words[0])
		}
		return "", node.SetStatistic(words[0], integer(words[1]))
	case "statistic":
		return statistic(node, words[0], words[1])
	case "consensus":
		return "", consensus(node, words[0], words[1:])
	case "agreed":
		entry, _, err := watches[name].Entry()
		return show(entry.Value), err
	case "wait_agreed":
		entry, err := watches[name].Wait(ctx)
		return show(entry.Value), err
	case "next_agreed":
		return nextAgreed(watches[name], integer(words[0]))
	case "set_held":
		_, err := node.SetAndWait(ctx, words[0], parse(words[1], words[2]), cg.HeldByAll())
		return "", err
	case "topology":
		return topology(node)
	case "owners":
		return owners(node, words[0], cg.Replicas(int(integer(words[1]))))
	case "owns":
		owns, err := node.Owns(words[0])
		return fmt.Sprint(owns), err
	case "lead":
		return "", lead(node, words[0], int(integer(words[1])))
	case "leads":
		return fmt.Sprint(leads(node, words[0])), nil
	case "resign":
		return "", resign(node, words[0])
	case "leader":
		return leader(node, words[0])
	case "share":
		_, err := node.Share(words[0], parse(words[1], words[2]))
		return "", err
	case "unshare":
		_, err := node.Unshare(words[0])
		return "", err
	case "get_shared":
		entry, _, err := node.GetShared(words[0])
		return show(entry.Value), err
	case "leave":
		// A node has left even if too few members acknowledged it in time: one of them may be dead.
		if err := node.Leave(ctx); !errors.Is(err, cg.ErrTimeout) {
			return "", err
		}
		return "", nil
	case "kill":
		return "", node.Kill()
	case "close":
		return "", node.Close()
	}
	return must("", errors.New(command)), nil
}

func main() {
	for lines := bufio.NewReader(os.Stdin); ; {
		line, err := lines.ReadString('\n')
		if err == io.EOF {
			return
		}
		words := strings.Split(strings.TrimSuffix(must(line, err), "\n"), " ")
		for i, word := range words {
			words[i] = decode(word)
		}
		answer, err := run(words[0], words[1], words[2:])
		var failed *cg.Error
		if errors.As(err, &failed) {
			answer = "error " + failed.Name
		} else {
			must("", err)
		}
		fmt.Println(orElse(answer, "ok"))
	}
}
