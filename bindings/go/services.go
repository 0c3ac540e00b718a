//go:build cgo

package clustergossip

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"time"
)

const (
	checkInterval = checkIntervalMS * time.Millisecond
	checkTimeout  = checkTimeoutMS * time.Millisecond
)

// ServiceOption is an option of [Node.RegisterService]: [Check] or [NoProbe].
type ServiceOption struct {
	flags uint32
	check func(context.Context) error
}

// Check sets the endpoint's health check, such as db.PingContext. It runs every 2 s on a goroutine
// of its own, and its context is done after 5 s. An error, a panic or a timeout is a failure. The
// endpoint is withdrawn while there has been no success for 10 s.
//
// Without a check, a program that hangs stays in service discovery.
func Check(check func(ctx context.Context) error) ServiceOption {
	return ServiceOption{flags: serviceChecked, check: check}
}

// NoProbe publishes the endpoint without connecting to it first, as is necessary behind NAT.
func NoProbe() ServiceOption {
	return ServiceOption{flags: serviceNoProbe}
}

// Registration is an endpoint that this node publishes. It lasts until [Registration.Close] or the
// node's shutdown, even if you keep no reference to it.
type Registration struct {
	stop context.CancelFunc
	done chan struct{}
}

// RegisterService publishes an endpoint under a service name for as long as it is healthy. It
// returns immediately.
//
// The endpoint is a URL, "host:port" or any other line of text. An empty host, as in
// "http://:8080", stands for this node's address. An endpoint with a TCP port is first published
// when it accepts a connection, so you can register before you listen.
//
// It fails with ErrInvalidArgument for an invalid name or endpoint, or a name that this node has
// already registered, and like [Node.Set].
func (n *Node) RegisterService(name, endpoint string,
	options ...ServiceOption) (*Registration, error) {
	var all ServiceOption
	for _, option := range options {
		all.flags |= option.flags
		if option.flags&serviceChecked != 0 {
			all.check = option.check
		}
	}
	if all.flags&serviceChecked != 0 && all.check == nil {
		return nil, nilArgument("check")
	}
	id, err := gossip_service_register(n.id, name, endpoint, all.flags)
	if err != nil {
		return nil, n.withReason(err)
	}
	ctx, stop := context.WithCancel(n.serving)
	registration := &Registration{stop: stop, done: make(chan struct{})}
	go func() {
		// A node that is garbage collected would take the endpoint with it.
		defer runtime.KeepAlive(n)
		defer close(registration.done)
		defer id.free()
		if all.check != nil {
			runChecks(ctx, id, all.check)
			stop()
		}
		<-ctx.Done()
		// This fails only if the node is closed, and then it has no endpoints.
		_ = gossip_service_withdraw(id)
	}()
	return registration, nil
}

// Done returns a channel that is closed when the endpoint is withdrawn for good, and clients have
// stopped using it. Shut down the endpoint's server then. That happens within about a second of the
// end of the context of [Join], of [Registration.Close], or of the node's Leave or Close. A failing
// health check does not close the channel.
func (r *Registration) Done() <-chan struct{} {
	return r.done
}

// Close withdraws the endpoint, and waits for [Registration.Done]. It cancels a running health
// check, but does not wait for it. Close always returns nil.
func (r *Registration) Close() error {
	r.stop()
	<-r.done
	return nil
}

// runChecks reports the endpoint's health until ctx is done or the endpoint is withdrawn.
func runChecks(ctx context.Context, id watchID, check func(context.Context) error) {
	for ctx.Err() == nil {
		failure, returned := runCheck(ctx, check)
		if ctx.Err() != nil || gossip_service_report(id, []byte(failure)) != nil {
			return
		}
		// A check that ignores its context delays the next check, so that they do not pile up.
		select {
		case <-returned:
		case <-ctx.Done():
		}
		select {
		case <-time.After(checkInterval):
		case <-ctx.Done():
		}
	}
}

// runCheck returns why a check has failed, or "", and a channel that is closed once it has ended.
func runCheck(ctx context.Context, check func(context.Context) error) (string, <-chan struct{}) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	failure, returned := "the check has called runtime.Goexit", make(chan struct{})
	go func() {
		defer close(returned)
		failure = failureText(func() (err error) {
			defer recoverAsError("a health check", &err)
			return check(ctx)
		}())
	}()
	select {
	case <-returned:
		return failure, returned
	case <-ctx.Done():
		return fmt.Sprintf("the check did not return within %v", checkTimeout), returned
	}
}

// failureText is empty only for nil, because the library takes an empty text for a success.
func failureText(err error) string {
	if err == nil {
		return ""
	}
	// Unlike err.Error, Sprint survives a nil pointer in a non-nil error.
	return cmp.Or(fmt.Sprint(err), fmt.Sprintf("%T", err))
}
