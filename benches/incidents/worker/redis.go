package main

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/redis/go-redis/v9"
)

const (
	acquireScript = `local owner = redis.call("GET", KEYS[1])
		if owner and owner ~= ARGV[1] then return false end
		return redis.call("SET", KEYS[1], ARGV[1], "PX", ARGV[2])`
	releaseScript = `if redis.call("GET", KEYS[1]) == ARGV[1] then redis.call("DEL", KEYS[1]) end`
	// Each open request blocks one connection.
	poolSize = 100
)

// redisClient uses Pub/Sub for messages, a list for requests, and an expiring key as the lock.
type redisClient struct {
	*redis.Client
	name string
	// The silence after which a subscriber reconnects, or 0 for never.
	patience time.Duration
}

func openRedis(name string, servers []string) system {
	if len(servers) == 1 {
		// Without timeouts, TCP carries a connection through an outage, and nothing is repeated.
		// The client's default keepalive would close a subscription after 45 s of silence.
		dialer := net.Dialer{Timeout: 5 * time.Second, KeepAlive: -1}
		return redisClient{name: name, Client: redis.NewClient(&redis.Options{
			Addr: servers[0] + ":6379", Protocol: 2, PoolSize: poolSize, Dialer: dialer.DialContext,
			ReadTimeout: -1, WriteTimeout: -1, ContextTimeoutEnabled: true,
		})}
	}
	client := redis.NewFailoverClient(&redis.FailoverOptions{
		MasterName: "main", SentinelAddrs: withPort(servers, "26379"), Protocol: 2,
		PoolSize: poolSize, DialTimeout: time.Second / 2, ReadTimeout: time.Second,
		ContextTimeoutEnabled: true,
	})
	return redisClient{name: name, Client: client, patience: 2 * time.Second}
}

func (r redisClient) subscribe(handler func([]byte)) {
	ctx := context.Background()
	var subscription *redis.PubSub
	connect := func() error {
		if subscription != nil {
			_ = subscription.Close() // its connection has already failed
		}
		subscription = r.Subscribe(ctx, "news")
		_, err := subscription.ReceiveTimeout(ctx, r.patience)
		return err
	}
	retry(connect)
	go func() {
		// Silence means nothing until the traffic has started.
		var patience time.Duration
		for {
			reply, err := subscription.ReceiveTimeout(ctx, patience)
			patience = r.patience
			if message, isMessage := reply.(*redis.Message); isMessage {
				handler([]byte(message.Payload))
			} else if err != nil {
				retry(connect)
			}
		}
	}()
}

func (r redisClient) publish(_ string, message []byte) error {
	return r.Publish(context.Background(), "news", message).Err()
}

func (r redisClient) serve(ctx context.Context) {
	for ctx.Err() == nil {
		popped, err := r.BRPop(context.Background(), time.Second, "requests").Result()
		if err == nil {
			r.LPush(context.Background(), "reply:"+popped[1], "done")
		} else if !errors.Is(err, redis.Nil) {
			sleep(ctx, retryPause)
		}
	}
}

func (r redisClient) request(ctx context.Context, id string) error {
	if err := r.LPush(ctx, "requests", id).Err(); err != nil {
		return err
	}
	return r.BRPop(ctx, requestTimeout, "reply:"+id).Err()
}

func (r redisClient) campaign(ctx context.Context) {
	keys := []string{"leader"}
	holdLock(ctx, func(ctx context.Context) bool {
		return r.Eval(ctx, acquireScript, keys, r.name, lease.Milliseconds()).Err() == nil
	})
	r.Eval(context.Background(), releaseScript, keys, r.name)
}

func (r redisClient) close() { check(r.Close()) }
