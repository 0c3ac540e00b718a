// Package failover has what the HTTP and gRPC clients share.
package failover

import (
	"errors"
	"time"
)

const (
	// ConnectTimeout allows for one lost SYN packet, which is sent again after 1 s.
	ConnectTimeout = 2 * time.Second
	// SendsMax keeps a request that crashes its server from reaching every instance.
	SendsMax = 3

	pollInterval = 250 * time.Millisecond
)

// ErrLost is the cause with which an attempt is canceled when its instance is lost.
var ErrLost = errors.New("the instance's member was declared dead")

// IsLost reports whether a client should stop waiting for an endpoint of a clustergossip.Service,
// and ask another instance. The package clustergossip sets it, so that it stays out of its API.
var IsLost func(service any, endpoint string) bool

// Poll calls check at short intervals, until it returns true or the result is called. A call that
// is answered quickly costs only a timer.
func Poll(check func() bool) (stop func()) {
	done := make(chan struct{})
	timer := time.AfterFunc(pollInterval, func() {
		for !check() {
			select {
			case <-done:
				return
			case <-time.After(pollInterval):
			}
		}
	})
	return func() {
		timer.Stop()
		close(done)
	}
}
