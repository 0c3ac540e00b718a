//go:build cgo

package gossipgrpc

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/url"
	"strings"
	"sync"

	"google.golang.org/grpc/resolver"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

// instances is the resolver of one client. It also knows which endpoint a connection leads to.
type instances struct {
	service cg.Service
	mutex   sync.Mutex
	// servers has the current instances by "host:port".
	servers map[string]server
}

type server struct {
	endpoint string
	// remote is the IP address and port of the latest connection.
	remote string
}

func (*instances) Scheme() string { return scheme }

func (i *instances) Build(_ resolver.Target, conn resolver.ClientConn,
	_ resolver.BuildOptions) (resolver.Resolver, error) {
	ctx, cancel := context.WithCancel(context.Background())
	err := i.service.OnChange(ctx, func(all []cg.Instance) { i.update(conn, all) })
	if err != nil {
		cancel()
		return nil, err
	}
	return subscription(cancel), nil
}

func (i *instances) update(conn resolver.ClientConn, all []cg.Instance) {
	var state resolver.State
	servers := map[string]server{}
	i.mutex.Lock()
	for _, instance := range all {
		address, ok := addressOf(instance.URL)
		if _, isKnown := servers[address]; ok && !isKnown {
			servers[address] = server{instance.URL, cmp.Or(i.servers[address].remote, address)}
			// TLS verifies the endpoint's host, as in the HTTP clients.
			addresses := []resolver.Address{{Addr: address, ServerName: address}}
			state.Endpoints = append(state.Endpoints, resolver.Endpoint{Addresses: addresses})
		}
	}
	hadServers := len(i.servers) > 0
	i.servers = servers
	i.mutex.Unlock()
	if len(servers) > 0 || hadServers {
		// An error asks for a new resolution, and the next change brings one.
		_ = conn.UpdateState(state)
	}
	if len(servers) == 0 {
		endpoint, err := i.service.Pick()
		conn.ReportError(cmp.Or(err, fmt.Errorf("the endpoint %q has no host and port", endpoint)))
	}
}

// addressOf returns the "host:port" of an endpoint.
func addressOf(endpoint string) (string, bool) {
	if !strings.Contains(endpoint, "://") {
		endpoint = "grpc://" + endpoint
	}
	parsed, err := url.Parse(endpoint)
	if err != nil {
		return "", false
	}
	port := cmp.Or(parsed.Port(), map[string]string{"http": "80", "https": "443"}[parsed.Scheme])
	return net.JoinHostPort(parsed.Hostname(), port), parsed.Hostname() != "" && port != ""
}

// dial notes what a host name has resolved to.
func (i *instances) dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	i.mutex.Lock()
	defer i.mutex.Unlock()
	if known, ok := i.servers[address]; ok && err == nil {
		i.servers[address] = server{known.endpoint, conn.RemoteAddr().String()}
	}
	return conn, err
}

// endpointAt returns the endpoint at the other end of a connection, or "".
func (i *instances) endpointAt(remote string) string {
	i.mutex.Lock()
	defer i.mutex.Unlock()
	if known, ok := i.servers[remote]; ok {
		return known.endpoint
	}
	for _, known := range i.servers {
		if known.remote == remote {
			return known.endpoint
		}
	}
	return ""
}

type subscription context.CancelFunc

// ResolveNow has nothing to do, because changes are pushed.
func (subscription) ResolveNow(resolver.ResolveNowOptions) {}

func (cancel subscription) Close() { cancel() }
