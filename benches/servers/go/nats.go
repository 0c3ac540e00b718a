package main

import (
	"context"
	"log"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const bucket = "bench"

// natsClient keeps keys in a key-value store in memory, and sends the stream to a plain subject.
type natsClient struct {
	connection *nats.Conn
	jetStream  jetstream.JetStream
	values     jetstream.KeyValue
}

func openNATS(server string, createsBucket bool) *natsClient {
	ctx := context.Background()
	options := []nats.Option{nats.Timeout(time.Minute)}
	if config := clientTLS(); config != nil {
		options = append(options, nats.Secure(config))
	}
	n := &natsClient{connection: must(nats.Connect(server, options...))}
	fail := func(_ jetstream.JetStream, _ *nats.Msg, err error) { log.Fatal(err) }
	n.jetStream = must(jetstream.New(n.connection,
		jetstream.WithDefaultTimeout(time.Minute), jetstream.WithPublishAsyncErrHandler(fail)))
	if createsBucket {
		config := jetstream.KeyValueConfig{Bucket: bucket, Storage: jetstream.MemoryStorage}
		n.values = must(n.jetStream.CreateKeyValue(ctx, config))
	} else {
		n.values = must(n.jetStream.KeyValue(ctx, bucket))
	}
	return n
}

func (n *natsClient) address() string { return n.connection.ConnectedAddr() }

func (n *natsClient) join([]string) {}

func (n *natsClient) listen(handler func([]byte)) {
	watcher := must(n.values.WatchAll(context.Background(), jetstream.UpdatesOnly()))
	go func() {
		for entry := range watcher.Updates() {
			handler(entry.Value())
		}
	}()
	stream := must(n.connection.Subscribe(streamKey, func(m *nats.Msg) { handler(m.Data) }))
	// With limits, the client drops messages when its handler is behind.
	check(stream.SetPendingLimits(-1, -1))
	n.flush()
}

func (n *natsClient) set(key string, value []byte) {
	must(n.values.Put(context.Background(), key, value))
}

func (n *natsClient) get(key string) []byte {
	return must(n.values.Get(context.Background(), key)).Value()
}

// setLater publishes to the subject of the key, because Put waits for a round trip.
func (n *natsClient) setLater(key string, value []byte) {
	subject := "$KV." + bucket + "." + key
	must(n.jetStream.PublishAsync(subject, value, jetstream.WithStallWait(time.Minute)))
}

func (n *natsClient) appendLater(value []byte) { check(n.connection.Publish(streamKey, value)) }

// The client sends asynchronous publishes by itself.
func (n *natsClient) submit() {}

func (n *natsClient) flush() {
	check(n.connection.FlushTimeout(time.Minute))
	<-n.jetStream.PublishAsyncComplete()
}
