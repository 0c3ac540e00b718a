//go:build cgo

// Package gossiphttp sends HTTP requests to the instances of the service that their URL names:
//
//	client := &http.Client{Transport: &gossiphttp.Transport{Node: node}}
//	response, err := client.Get("http://orders/items")
//
// A request moves to another instance if it cannot have been sent, or if it is idempotent and got
// no byte in reply.
package gossiphttp

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
	"github.com/cluster-gossip/cluster-gossip/bindings/go/internal/failover"
)

// Transport is an [http.RoundTripper] with service discovery, load balancing and failover.
//
// A URL with a port is an ordinary URL. So is one whose host is localhost or has a dot, unless a
// service of that name has an endpoint.
//
// An error that matches [cg.ErrNotFound] means that no instance could be reached, and that the
// request was not sent.
type Transport struct {
	// Node finds the instances.
	Node *cg.Node
	// Base sends the requests. The default is [http.DefaultTransport].
	Base http.RoundTripper
}

type pickKey struct{}

// WithPick returns a context whose requests go only to the instances that the options select, for
// example by [cg.ByKey].
func WithPick(ctx context.Context, options ...cg.PickOption) context.Context {
	return context.WithValue(ctx, pickKey{}, slices.Clone(options))
}

// RoundTrip implements [http.RoundTripper].
func (t *Transport) RoundTrip(request *http.Request) (*http.Response, error) {
	service := t.Node.Service(request.URL.Hostname())
	if isOrdinary(request.URL, service) {
		return t.base().RoundTrip(request)
	}
	body := newBody(request)
	defer body.release()
	options, _ := request.Context().Value(pickKey{}).([]cg.PickOption)
	var last attempt
	for sends := 0; ; {
		endpoint, err := service.Pick(options...)
		switch {
		case err == nil:
		case last.isSent && !errors.Is(last.err, failover.ErrLost):
			// The server may have closed an idle connection, or restarted one of its workers.
			endpoint = last.endpoint
		case last.err == nil:
			return nil, err
		case sends == 0:
			return nil, fmt.Errorf("%w: %w", err, last.err)
		default:
			return nil, last.err
		}
		options = append(slices.Clip(options), cg.Exclude(endpoint))
		last = send(t.base(), request, body, service, endpoint)
		if last.isSent {
			sends++
		}
		canRepeat := isRepeatable(request) && !last.hasReply && sends < failover.SendsMax
		if last.err == nil || request.Context().Err() != nil || last.isSent && !canRepeat {
			return last.response, last.err
		}
	}
}

// CloseIdleConnections closes the idle connections of Base.
func (t *Transport) CloseIdleConnections() {
	(&http.Client{Transport: t.base()}).CloseIdleConnections()
}

func (t *Transport) base() http.RoundTripper {
	if t.Base == nil {
		return http.DefaultTransport
	}
	return t.Base
}

func isOrdinary(target *url.URL, service cg.Service) bool {
	if target.Port() != "" {
		return true
	}
	if target.Host != "localhost" && !strings.ContainsAny(target.Host, ".:") {
		return false
	}
	endpoints, _ := service.Endpoints()
	return len(endpoints) == 0
}

// isRepeatable reports whether a request may be sent twice.
func isRepeatable(request *http.Request) bool {
	switch request.Method {
	case "", "GET", "HEAD", "OPTIONS", "TRACE", "PUT", "DELETE", "QUERY":
		return request.Body == nil || request.Body == http.NoBody || request.GetBody != nil
	}
	return false
}

// resolve replaces the service's name in a URL with an endpoint.
func resolve(original *url.URL, endpoint string) (*url.URL, error) {
	text := endpoint
	if !strings.Contains(text, "://") {
		text = original.Scheme + "://" + text
	}
	base, err := url.Parse(text)
	// An HTTPS request must never travel in plaintext.
	if err != nil || base.Scheme != "https" && base.Scheme != original.Scheme {
		return nil, fmt.Errorf("the endpoint %q of the service %q cannot serve an %s request; "+
			"register it with an %[3]s:// URL", endpoint, original.Host, original.Scheme)
	}
	target := *original
	target.Scheme, target.Host = base.Scheme, base.Host
	target.Path = strings.TrimRight(base.Path, "/") + original.Path
	target.RawPath = strings.TrimRight(base.EscapedPath(), "/") + original.EscapedPath()
	return &target, nil
}
