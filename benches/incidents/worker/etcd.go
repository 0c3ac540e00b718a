package main

import (
	"context"
	"log"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
)

// etcdClient stores each message as a key, watches those keys, and uses etcd's election recipe.
type etcdClient struct{ *clientv3.Client }

func openEtcd(_ string, servers []string) system {
	config := clientv3.Config{Endpoints: withPort(servers, "2379"), Logger: zap.NewNop()}
	// Reconnects as often as the other clients do.
	config.DialOptions = []grpc.DialOption{grpc.WithConnectParams(grpc.ConnectParams{
		Backoff:           backoff.Config{BaseDelay: retryPause, Multiplier: 1, MaxDelay: retryPause},
		MinConnectTimeout: requestTimeout,
	})}
	if len(servers) > 1 {
		// The shortest interval that gRPC allows.
		config.DialKeepAliveTime = 10 * time.Second
		config.DialKeepAliveTimeout = time.Second
	}
	return etcdClient{must(clientv3.New(config))}
}

func (e etcdClient) subscribe(handler func([]byte)) {
	changes := e.Watch(e.Ctx(), "news/", clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	<-changes
	go func() {
		for batch := range changes {
			for _, event := range batch.Events {
				handler(event.Kv.Value)
			}
		}
	}()
}

func (e etcdClient) publish(id string, message []byte) error {
	ctx, cancel := context.WithTimeout(e.Ctx(), requestTimeout)
	defer cancel()
	// The condition keeps a retry from repeating the message.
	isNew := clientv3.Compare(clientv3.CreateRevision("news/"+id), "=", 0)
	_, err := e.Txn(ctx).If(isNew).Then(clientv3.OpPut("news/"+id, string(message))).Commit()
	return err
}

func (e etcdClient) campaign(ctx context.Context) {
	for ctx.Err() == nil {
		if err := e.campaignOnce(ctx); err != nil {
			log.Print(err)
			sleep(ctx, retryPause)
		}
	}
}

func (e etcdClient) campaignOnce(ctx context.Context) error {
	session, err := concurrency.NewSession(e.Client, concurrency.WithTTL(int(lease.Seconds())))
	if err != nil {
		return err
	}
	// Revoking the lease also resigns.
	defer session.Close()
	term, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		<-session.Done()
		cancel()
	}()
	if err = concurrency.NewElection(session, "job").Campaign(term, ""); err == nil {
		work(term)
	}
	return err
}

func (e etcdClient) close() { _ = e.Close() } // reports its own cancellation
