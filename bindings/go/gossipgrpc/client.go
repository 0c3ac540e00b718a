//go:build cgo

// Package gossipgrpc connects gRPC clients to the instances of a service:
//
//	conn, err := gossipgrpc.NewClient(node, "orders", grpc.WithTransportCredentials(credentials))
//	orders := pb.NewOrdersClient(conn)
//
// Calls go round robin to the instances that are connected. A call moves to another instance if it
// cannot have been sent. So does a unary call that got no reply, if its method has an
// idempotency_level option in the .proto file.
package gossipgrpc

import (
	"net/url"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
	"github.com/cluster-gossip/cluster-gossip/bindings/go/internal/failover"
)

const scheme = "gossip"

// gRPC's default delay grows to two minutes, for which a restarted instance would get no calls.
var connectParams = grpc.ConnectParams{
	Backoff: backoff.Config{
		BaseDelay: 100 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: time.Second,
	},
	MinConnectTimeout: failover.ConnectTimeout,
}

// NewClient is like [grpc.NewClient], with a resolver for the instances of a service. Their
// endpoints need a host and a port, as in "grpc://:50051". The options override this package's.
func NewClient(node *cg.Node, service string,
	options ...grpc.DialOption) (*grpc.ClientConn, error) {
	instances := &instances{service: node.Service(service)}
	if _, err := instances.service.Endpoints(); err != nil {
		return nil, err
	}
	defaults := []grpc.DialOption{
		grpc.WithResolvers(instances),
		grpc.WithDefaultServiceConfig(`{"loadBalancingConfig": [{"round_robin": {}}]}`),
		grpc.WithConnectParams(connectParams),
		grpc.WithContextDialer(instances.dial),
		grpc.WithStatsHandler(observer{instances}),
	}
	// Last, so that the caller's interceptors see one call, however often it is retried.
	retries := grpc.WithChainUnaryInterceptor(instances.retry)
	target := scheme + ":///" + url.PathEscape(service)
	return grpc.NewClient(target, append(append(defaults, options...), retries)...)
}
