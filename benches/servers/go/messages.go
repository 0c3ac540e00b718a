package main

import (
	"bytes"
	"context"
	"errors"
	"log"
	"time"

	"github.com/cluster-gossip/cluster-gossip/bindings/go"
	"github.com/nats-io/nats.go"
)

const (
	messageTopic = "bench-messages"
	echoTopic    = "bench-echo"
)

// messenger is a system with direct messages and requests.
type messenger interface {
	// serve passes messages to the handler, and replies to each request with its own value.
	serve(handler func(value []byte))
	send(value []byte)
	request(value []byte) []byte
}

// send returns the time of each message. A burst has no gap, and returns only its start.
func (m *member) send(first, count int, gap time.Duration) (times []int64) {
	system := m.system.(messenger)
	for number := first; number < first+count; number++ {
		value := m.value(number)
		if gap > 0 || number == first {
			times = append(times, now())
		}
		system.send(value)
		time.Sleep(gap)
	}
	return times
}

func (m *member) requests(count int) (nanoseconds []int64) {
	system := m.system.(messenger)
	for number := range count {
		value := m.value(number)
		start := time.Now()
		reply := system.request(value)
		nanoseconds = append(nanoseconds, time.Since(start).Nanoseconds())
		if !bytes.Equal(reply, value) {
			log.Fatalf("request %d has a wrong reply", number)
		}
	}
	return nanoseconds
}

func (g *gossip) serve(handler func([]byte)) {
	ctx := context.Background()
	messages := must(g.node.Listen(messageTopic, clustergossip.ListenOptions{}))
	go func() {
		for {
			for _, message := range must(messages.Take(ctx)) {
				handler(message.Raw)
			}
		}
	}()
	echo := func(request clustergossip.Change) (clustergossip.Value, error) {
		return request.Value, nil
	}
	check(g.node.OnRequest(ctx, echoTopic, echo))
	check(g.node.WaitListening(ctx))
}

func (g *gossip) send(value []byte) {
	for {
		_, err := g.node.Send(clustergossip.ToAll(), messageTopic, clustergossip.Bytes(value))
		if !errors.Is(err, clustergossip.ErrLimit) {
			check(err)
			return
		}
		check(g.node.WaitSendRoom(context.Background(), len(value)))
	}
}

func (g *gossip) request(value []byte) []byte {
	ctx, to := context.Background(), clustergossip.ToAny()
	return must(g.node.Request(ctx, to, echoTopic, clustergossip.Bytes(value))).Raw
}

func (n *natsClient) serve(handler func([]byte)) {
	messages := must(n.connection.Subscribe(messageTopic, func(m *nats.Msg) { handler(m.Data) }))
	check(messages.SetPendingLimits(-1, -1))
	must(n.connection.Subscribe(echoTopic, func(m *nats.Msg) { check(m.Respond(m.Data)) }))
	n.flush()
}

func (n *natsClient) send(value []byte) { check(n.connection.Publish(messageTopic, value)) }

func (n *natsClient) request(value []byte) []byte {
	return must(n.connection.Request(echoTopic, value, time.Minute)).Data
}
