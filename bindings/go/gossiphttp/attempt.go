//go:build cgo

package gossiphttp

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"sync"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
	"github.com/cluster-gossip/cluster-gossip/bindings/go/internal/failover"
)

// attempt is the outcome of sending a request to one instance.
type attempt struct {
	endpoint string
	response *http.Response
	err      error
	// isSent is false only if the instance cannot have received the request.
	isSent   bool
	hasReply bool
}

// progress follows an attempt through the hooks of httptrace, which run on several goroutines.
type progress struct {
	mutex sync.Mutex
	// A Base that calls no hooks never counts as connecting, so its requests count as sent.
	isConnecting, hasReply bool
	connectTimer           *time.Timer
	cancel                 context.CancelCauseFunc
}

func (p *progress) update(change func()) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	change()
}

func (p *progress) setConnecting(isConnecting bool) {
	p.update(func() {
		if p.connectTimer != nil {
			p.connectTimer.Stop()
		}
		p.isConnecting, p.connectTimer = isConnecting, nil
	})
}

// onDial starts the connect timeout. A wait for a free slot in the pool does not count.
func (p *progress) onDial(endpoint string) {
	expire := func() {
		p.update(func() {
			if p.isConnecting {
				p.cancel(fmt.Errorf("no connection to %s within %v: %w",
					endpoint, failover.ConnectTimeout, context.DeadlineExceeded))
			}
		})
	}
	p.update(func() {
		if p.isConnecting && p.connectTimer == nil {
			p.connectTimer = time.AfterFunc(failover.ConnectTimeout, expire)
		}
	})
}

func (p *progress) trace(endpoint string) *httptrace.ClientTrace {
	return &httptrace.ClientTrace{
		// net/http asks for a second connection only if that is safe for the request.
		GetConn:              func(string) { p.setConnecting(true) },
		DNSStart:             func(httptrace.DNSStartInfo) { p.onDial(endpoint) },
		ConnectStart:         func(_, _ string) { p.onDial(endpoint) },
		GotConn:              func(httptrace.GotConnInfo) { p.setConnecting(false) },
		GotFirstResponseByte: func() { p.update(func() { p.hasReply = true }) },
	}
}

// cancelIfLost reports whether further checks are unnecessary.
func (p *progress) cancelIfLost(service cg.Service, endpoint string) (isDone bool) {
	isLost := failover.IsLost(service, endpoint)
	p.update(func() {
		if isLost && !p.hasReply {
			p.cancel(failover.ErrLost)
		}
		isDone = isLost || p.hasReply
	})
	return isDone
}

func send(base http.RoundTripper, request *http.Request, body *body, service cg.Service,
	endpoint string) attempt {
	result := attempt{endpoint: endpoint}
	target, err := resolve(request.URL, endpoint)
	if result.err = err; err != nil {
		return result
	}
	ctx, cancel := context.WithCancelCause(request.Context())
	p := &progress{cancel: cancel}
	outgoing := request.WithContext(httptrace.WithClientTrace(ctx, p.trace(endpoint)))
	if outgoing.URL = target; outgoing.Host == request.URL.Host {
		outgoing.Host = ""
	}
	if outgoing.Body, result.err = body.open(); result.err != nil {
		cancel(nil)
		result.isSent, result.hasReply = true, true
		return result
	}
	if isRepeatable(request) {
		defer failover.Poll(func() bool { return p.cancelIfLost(service, endpoint) })()
	}
	result.response, result.err = base.RoundTrip(outgoing)
	p.update(func() {
		result.isSent, result.hasReply = !p.isConnecting, p.hasReply
		p.hasReply = true
	})
	p.setConnecting(false)
	if result.err != nil {
		if ctx.Err() != nil && request.Context().Err() == nil {
			result.err = context.Cause(ctx)
		}
		cancel(nil)
		return result
	}
	result.response.Request = request
	result.response.Body = cancelOnClose(result.response.Body, cancel)
	return result
}

// cancelOnClose releases an attempt's context together with the response.
func cancelOnClose(body io.ReadCloser, cancel context.CancelCauseFunc) io.ReadCloser {
	if body == nil || body == http.NoBody {
		cancel(nil)
		return body
	}
	wrapped := responseBody{body, cancel}
	// After a protocol upgrade, such as to WebSocket, the body is the connection.
	if writer, ok := body.(io.Writer); ok {
		return struct {
			responseBody
			io.Writer
		}{wrapped, writer}
	}
	return wrapped
}

type responseBody struct {
	io.ReadCloser
	cancel context.CancelCauseFunc
}

func (b responseBody) Close() error {
	defer b.cancel(nil)
	return b.ReadCloser.Close()
}
