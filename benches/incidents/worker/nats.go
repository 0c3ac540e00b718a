package main

import (
	"context"
	"log"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// natsClient uses a subject for messages, a queue group for requests, and an expiring JetStream key
// as the lock.
type natsClient struct {
	*nats.Conn
	name   string
	locks  jetstream.KeyValue
	closed chan struct{}
}

func openNATS(name string, servers []string) system {
	n := natsClient{name: name, closed: make(chan struct{})}
	options := []nats.Option{
		nats.MaxReconnects(-1), nats.ReconnectWait(retryPause),
		nats.ClosedHandler(func(*nats.Conn) { close(n.closed) }),
	}
	if len(servers) > 1 {
		// The default of two minutes rides out outages, but would not find a lost server in time.
		options = append(options, nats.PingInterval(time.Second))
	}
	retry(func() (err error) {
		n.Conn, err = nats.Connect(strings.Join(withPort(servers, "4222"), ","), options...)
		return err
	})
	config := jetstream.KeyValueConfig{Bucket: "locks", TTL: lease, Replicas: len(servers)}
	retry(func() (err error) {
		n.locks, err = must(jetstream.New(n.Conn)).CreateKeyValue(context.Background(), config)
		return err
	})
	return n
}

func (n natsClient) subscribe(handler func([]byte)) {
	must(n.Subscribe("news", func(message *nats.Msg) { handler(message.Data) }))
	check(n.Flush())
}

func (n natsClient) publish(_ string, message []byte) error {
	if err := n.Publish("news", message); err != nil {
		return err
	}
	// The client buffers the message while it reconnects, so publishing again would repeat it.
	retry(n.Flush)
	return nil
}

func (n natsClient) serve(context.Context) {
	must(n.QueueSubscribe("echo", "workers", func(request *nats.Msg) {
		if err := request.Respond(request.Data); err != nil {
			log.Print(err)
		}
	}))
}

func (n natsClient) request(ctx context.Context, id string) error {
	_, err := n.RequestWithContext(ctx, "echo", []byte(id))
	return err
}

func (n natsClient) campaign(ctx context.Context) {
	var held uint64
	holdLock(ctx, func(ctx context.Context) bool {
		var revision uint64
		entry, err := n.locks.Get(ctx, "leader")
		if err != nil {
			revision, err = n.locks.Create(ctx, "leader", []byte(n.name))
		} else if string(entry.Value()) == n.name {
			revision, err = n.locks.Update(ctx, "leader", entry.Value(), entry.Revision())
		}
		held = revision
		return err == nil && held != 0
	})
	if held != 0 {
		check(n.locks.Delete(context.Background(), "leader", jetstream.LastRevision(held)))
	}
}

func (n natsClient) close() {
	check(n.Drain())
	<-n.closed
}
