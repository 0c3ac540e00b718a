// Member is a process of the partition tests in tests/deployments/netns/actors.py, which describes
// its arguments and answers.
package main

import (
	"bufio"
	"encoding/json"
	"log/slog"
	"math"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/cluster"
	"github.com/asynkron/protoactor-go/cluster/identitylookup/disthash"
	"github.com/asynkron/protoactor-go/remote"
	"google.golang.org/protobuf/types/known/wrapperspb"

	clustergossip "github.com/cluster-gossip/cluster-gossip/bindings/go"
	"github.com/cluster-gossip/cluster-gossip/bindings/go/protoactor"
)

type member struct {
	cluster  *cluster.Cluster
	provider *protoactor.Provider
	started  atomic.Bool
	// The last event, because Proto.Actor reads its member list without a lock.
	topology atomic.Pointer[cluster.ClusterTopology]
	// The names of the active actors, by their PID.
	active sync.Map
}

func main() {
	role, host := os.Args[1], os.Args[2]
	m := &member{provider: protoactor.NewProvider(options(os.Args[3:]))}
	system := actor.NewActorSystem(actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger {
		return slog.Default().With("host", host)
	}))
	system.EventStream.Subscribe(func(event any) {
		if topology, is := event.(*cluster.ClusterTopology); is {
			m.topology.Store(topology)
		}
	})
	config := cluster.Configure("shop", m.provider, disthash.New(), remote.Configure(host, 8090),
		cluster.WithKinds(cluster.NewKind("user", actor.PropsFromFunc(m.receive))),
		cluster.WithHeartbeatExpiration(math.MaxInt64))
	m.cluster = cluster.New(system, config)
	go m.start(role)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		answer := m.state()
		if count, is := strings.CutPrefix(lines.Text(), "visit "); is {
			answer = m.visit(count)
		}
		if err := json.NewEncoder(os.Stdout).Encode(answer); err != nil {
			panic(err)
		}
	}
}

func options(settings []string) clustergossip.Options {
	options := clustergossip.Options{LogLevel: "info"}
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		// Only the timeouts are durations.
		duration, _ := time.ParseDuration(value)
		switch name {
		case "bind":
			options.Bind = value
		case "roster_founders":
			options.RosterFounders, _ = strconv.Atoi(value)
		case "seal":
			options.Seal = value
		case "seeds":
			options.Seeds = strings.Split(value, ",")
		case "roster_rule":
			options.RosterRule = value
		case "roster_timeout":
			options.RosterTimeout = &duration
		case "roster_join_timeout":
			options.RosterJoinTimeout = &duration
		default:
			panic("unknown setting " + name)
		}
	}
	return options
}

func (m *member) start(role string) {
	defer func() {
		// Proto.Actor panics if its provider fails. The test reads the provider's reason.
		if failure := recover(); failure != nil && m.provider.Err() == nil {
			panic(failure)
		}
	}()
	if role == "client" {
		m.cluster.StartClient()
	} else {
		m.cluster.StartMember()
	}
	m.started.Store(true)
}

func (m *member) receive(ctx actor.Context) {
	switch ctx.Message().(type) {
	case *actor.Started:
		m.active.Store(ctx.Self().Id, cluster.GetClusterIdentity(ctx).Identity)
	case *actor.Stopped:
		m.active.Delete(ctx.Self().Id)
	case *wrapperspb.StringValue:
		ctx.Respond(wrapperspb.String(ctx.ActorSystem().ID))
	}
}

func (m *member) state() any {
	members, active, reason := []string{}, []any{}, ""
	for _, each := range m.topology.Load().GetMembers() {
		members = append(members, each.Id)
	}
	for _, name := range m.active.Range {
		active = append(active, name)
	}
	if err := m.provider.Err(); err != nil {
		reason = err.Error()
	}
	system := m.cluster.ActorSystem
	return map[string]any{
		"id": system.ID, "started": m.started.Load(), "stopped": system.IsStopped(),
		"reason": reason, "members": members, "active": active,
	}
}

func (m *member) visit(count string) any {
	number, err := strconv.Atoi(count)
	if err != nil {
		panic(err)
	}
	places := make([]string, number)
	var requests sync.WaitGroup
	for name := range places {
		requests.Go(func() {
			response, _ := m.cluster.Request(strconv.Itoa(name), "user", wrapperspb.String("where"))
			text, _ := response.(*wrapperspb.StringValue)
			places[name] = text.GetValue()
		})
	}
	requests.Wait()
	return places
}
