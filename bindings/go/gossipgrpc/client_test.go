package gossipgrpc_test

import (
	"context"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
	"github.com/cluster-gossip/cluster-gossip/bindings/go/gossipgrpc"
	"github.com/cluster-gossip/cluster-gossip/bindings/go/gossiptest"
)

const get, create = "/shop.Orders/Get", "/shop.Orders/Create"

// Registers the service's descriptor, as generated code does.
func init() {
	const types = `input_type: ".google.protobuf.StringValue"
		output_type: ".google.protobuf.StringValue"`
	var file descriptorpb.FileDescriptorProto
	must(prototext.Unmarshal([]byte(`name: "shop.proto" package: "shop"
		dependency: "google/protobuf/wrappers.proto"
		service { name: "Orders"
			method { name: "Get" `+types+` options { idempotency_level: NO_SIDE_EFFECTS } }
			method { name: "Create" `+types+` } }`), &file))
	descriptor, err := protodesc.NewFile(&file, protoregistry.GlobalFiles)
	must(err)
	must(protoregistry.GlobalFiles.RegisterFile(descriptor))
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// server answers with its name. If the request names it, the server first waits for release.
type server struct {
	*grpc.Server
	node         *cg.Node
	registration *cg.Registration
	held         chan struct{}
	release      func()
	failures     atomic.Int32
}

func serve(t *testing.T, cluster *gossiptest.Cluster, name, host string) *server {
	released := make(chan struct{})
	s := &server{node: cluster.Add(nil), held: make(chan struct{}, 100)}
	s.release = sync.OnceFunc(func() { close(released) })
	s.Server = grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, call grpc.ServerStream) error {
		var request wrapperspb.StringValue
		if err := call.RecvMsg(&request); err != nil {
			return err
		}
		switch request.Value {
		case "fail":
			s.failures.Add(1)
			return status.Error(codes.Unavailable, "overloaded")
		case name:
			s.held <- struct{}{}
			<-released
		}
		return call.SendMsg(wrapperspb.String(name))
	}))
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	go s.Serve(listener)
	t.Cleanup(func() { s.release(); s.Stop() })
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	s.registration, err = s.node.RegisterService("orders", "grpc://"+host+":"+port, cg.NoProbe())
	must(err)
	return s
}

func connect(t *testing.T, node *cg.Node) *grpc.ClientConn {
	plaintext := grpc.WithTransportCredentials(insecure.NewCredentials())
	conn, err := gossipgrpc.NewClient(node, "orders", plaintext)
	must(err)
	t.Cleanup(func() { conn.Close() })
	return conn
}

// call returns the reply, or the name of the status code.
func call(conn *grpc.ClientConn, method, request string) string {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var reply wrapperspb.StringValue
	if err := conn.Invoke(ctx, method, wrapperspb.String(request), &reply); err != nil {
		return status.Code(err).String()
	}
	return reply.Value
}

// pair starts the servers a and b, and a client that is connected to both.
func pair(t *testing.T) (cluster *gossiptest.Cluster, a, b *server, conn *grpc.ClientConn) {
	t.Parallel()
	cluster = gossiptest.Start(t, 1, nil)
	a, b = serve(t, cluster, "a", "localhost"), serve(t, cluster, "b", "")
	conn = connect(t, cluster.Nodes()[0])
	for _, name := range []string{"a", "b"} {
		cluster.WaitUntil(name+" answers", func() bool { return call(conn, get, "") == name })
	}
	return cluster, a, b, conn
}

// hold repeats a call until the server a holds it, and returns its future result.
func hold(a *server, conn *grpc.ClientConn, method string) <-chan string {
	for {
		result := make(chan string, 1)
		go func() { result <- call(conn, method, "a") }()
		select {
		case <-a.held:
			return result
		case <-result:
		}
	}
}

func expect(t *testing.T, actual, expected string) {
	t.Helper()
	if actual != expected {
		t.Errorf("got %s, expected %s", actual, expected)
	}
}

func TestCallsFollowTheInstances(t *testing.T) {
	cluster, a, b, conn := pair(t)
	must(a.registration.Close())
	cluster.WaitUntil("only b answers", func() bool {
		return call(conn, create, "")+call(conn, create, "") == "bb"
	})
	must(b.registration.Close())
	cluster.WaitUntil("calls fail", func() bool { return call(conn, get, "") == "Unavailable" })
	serve(t, cluster, "c", "")
	cluster.WaitUntil("c answers", func() bool { return call(conn, get, "") == "c" })
}

func TestErrorNamesTheServiceThatHasNoInstance(t *testing.T) {
	conn := connect(t, gossiptest.Start(t, 1, nil).Nodes()[0])
	err := conn.Invoke(t.Context(), get, wrapperspb.String(""), new(wrapperspb.StringValue))
	if status.Code(err) != codes.Unavailable || !strings.Contains(err.Error(), `"orders" has no`) {
		t.Fatal(err)
	}
}

func TestCrashFailsOnlyTheSentCallsThatAreNotIdempotent(t *testing.T) {
	_, a, _, conn := pair(t)
	idempotent, other := hold(a, conn, get), hold(a, conn, create)
	go a.Stop()
	expect(t, <-idempotent, "b")
	expect(t, <-other, "Unavailable")
	for range 4 {
		expect(t, call(conn, create, ""), "b")
	}
}

func TestOnlyIdempotentCallsMoveWhenTheirMemberIsDeclaredDead(t *testing.T) {
	cluster, a, _, conn := pair(t)
	idempotent, other := hold(a, conn, get), hold(a, conn, create)
	cluster.Partition([]*cg.Node{a.node})
	expect(t, <-idempotent, "b")
	a.release()
	expect(t, <-other, "a")
}

func TestErrorOfTheServerIsNotRetried(t *testing.T) {
	_, a, b, conn := pair(t)
	expect(t, call(conn, get, "fail"), "Unavailable")
	if count := a.failures.Load() + b.failures.Load(); count != 1 {
		t.Errorf("the call was sent %d times", count)
	}
}
