//go:build cgo

package gossipgrpc

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/stats"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/cluster-gossip/cluster-gossip/bindings/go/internal/failover"
)

type attemptKey struct{}

// attempt is the progress of one attempt of an idempotent call.
type attempt struct {
	// endpoint is nil until the call is sent.
	endpoint atomic.Pointer[string]
	hasReply atomic.Bool
}

// retry repeats idempotent calls. gRPC itself retries every call that was not sent.
func (i *instances) retry(ctx context.Context, method string, request, reply any,
	conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	call := func(ctx context.Context) error {
		return invoke(ctx, method, request, reply, conn, options...)
	}
	if !isIdempotent(method) {
		return call(ctx)
	}
	for sends := 1; ; sends++ {
		isUnanswered, err := i.try(ctx, call)
		if !isUnanswered || sends == failover.SendsMax || ctx.Err() != nil {
			return err
		}
	}
}

// try makes one attempt, and reports whether it was sent and then failed without a reply.
func (i *instances) try(ctx context.Context, call func(context.Context) error) (bool, error) {
	progress := new(attempt)
	ctx, cancel := context.WithCancelCause(context.WithValue(ctx, attemptKey{}, progress))
	defer cancel(nil)
	defer failover.Poll(func() bool {
		endpoint := progress.endpoint.Load()
		if endpoint != nil && failover.IsLost(i.service, *endpoint) && !progress.hasReply.Load() {
			cancel(failover.ErrLost)
		}
		return ctx.Err() != nil
	})()
	err := call(ctx)
	if err != nil && errors.Is(context.Cause(ctx), failover.ErrLost) {
		err = status.Error(codes.Unavailable, failover.ErrLost.Error())
	}
	isUnanswered := progress.endpoint.Load() != nil && !progress.hasReply.Load()
	return isUnanswered && status.Code(err) == codes.Unavailable, err
}

// isIdempotent reads the idempotency_level option of a method such as "/shop.Orders/Get".
func isIdempotent(method string) bool {
	name := protoreflect.FullName(strings.ReplaceAll(strings.TrimPrefix(method, "/"), "/", "."))
	descriptor, err := protoregistry.GlobalFiles.FindDescriptorByName(name)
	if err != nil {
		return false
	}
	options, _ := descriptor.Options().(*descriptorpb.MethodOptions)
	return options.GetIdempotencyLevel() != descriptorpb.MethodOptions_IDEMPOTENCY_UNKNOWN
}

// observer records the progress of attempts. Only a stats handler learns where a running call went.
type observer struct {
	instances *instances
}

func (o observer) HandleRPC(ctx context.Context, event stats.RPCStats) {
	progress, ok := ctx.Value(attemptKey{}).(*attempt)
	if !ok {
		return
	}
	switch event := event.(type) {
	case *stats.OutHeader:
		progress.endpoint.Store(new(o.instances.endpointAt(event.RemoteAddr.String())))
	case *stats.InHeader, *stats.InTrailer:
		progress.hasReply.Store(true)
	}
}

func (observer) TagRPC(ctx context.Context, _ *stats.RPCTagInfo) context.Context   { return ctx }
func (observer) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }
func (observer) HandleConn(context.Context, stats.ConnStats)                       {}
