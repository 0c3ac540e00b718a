package main

import (
	"context"
	"time"

	"github.com/redis/go-redis/v9"
)

// Commands that a burst sends at once: enough to hide the round trip.
const pipelineLength = 1000

// redisClient publishes each value in the channel that has the name of its key.
type redisClient struct {
	client   *redis.Client
	pipeline redis.Pipeliner
}

func openRedis(server string) *redisClient {
	// With protocol 3, this client loses a few messages of a burst. A repeated pipeline would
	// deliver its values twice.
	options := redis.Options{Addr: server, Protocol: 2, MaxRetries: -1, ReadTimeout: time.Minute}
	options.TLSConfig = clientTLS()
	client := redis.NewClient(&options)
	check(client.Ping(context.Background()).Err())
	return &redisClient{client, client.Pipeline()}
}

func (r *redisClient) address() string { return r.client.Options().Addr }

func (r *redisClient) join([]string) {}

func (r *redisClient) listen(handler func([]byte)) {
	ctx := context.Background()
	subscription := r.client.PSubscribe(ctx, prefix+"*")
	// The first message confirms the subscription.
	must(subscription.Receive(ctx))
	go func() {
		for {
			handler([]byte(must(subscription.ReceiveMessage(ctx)).Payload))
		}
	}()
}

func (r *redisClient) set(key string, value []byte) {
	r.setLater(key, value)
	r.flush()
}

func (r *redisClient) get(key string) []byte {
	return must(r.client.Get(context.Background(), key).Bytes())
}

func (r *redisClient) setLater(key string, value []byte) {
	r.pipeline.Set(context.Background(), key, value, 0)
	r.publish(key, value)
}

func (r *redisClient) appendLater(value []byte) { r.publish(streamKey, value) }

func (r *redisClient) publish(channel string, value []byte) {
	r.pipeline.Publish(context.Background(), channel, value)
	if r.pipeline.Len() >= pipelineLength {
		r.flush()
	}
}

func (r *redisClient) submit() { r.flush() }

func (r *redisClient) flush() { must(r.pipeline.Exec(context.Background())) }
