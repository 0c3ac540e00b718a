//go:build cgo

package clustergossip

import (
	"cmp"
	"context"
	"sync"
	"time"
)

// Maximum number of request queues per node. Each takes one of the process's pollers. Further
// concurrent requests use the shared waiter, whose cost they then divide among them.
const requestQueuesMax = 2

// requestQueues is a node's pool of queues on which requests wait in Go's poller. With the shared
// waiter, a lone request would create a queue and a goroutine, and its reply would wake one more
// thread.
type requestQueues struct {
	mu       sync.Mutex
	idle     []*requestQueue
	created  int
	isClosed bool
}

// requestQueue delivers the events of one request at a time.
type requestQueue struct {
	inbox
	pool *requestQueues
	sub  subID
	// Differs for each request, so that an earlier request's last event is ignored.
	tag uint64
}

// subscribe returns the events of a request. The caller must close them.
func (p *requestQueues) subscribe(id watchID) (watchEvents, error) {
	q := p.get()
	if q == nil {
		return sharedEvents(id)
	}
	q.tag++
	var err error
	if q.sub, err = gossip_watch_subscribe_queue(id, eventsWait, q.queue, q.tag); err != nil {
		p.put(q)
		return nil, err
	}
	return q, nil
}

// get returns nil if no queue with a poller is available.
func (p *requestQueues) get() *requestQueue {
	p.mu.Lock()
	defer p.mu.Unlock()
	if last := len(p.idle) - 1; last >= 0 {
		q := p.idle[last]
		p.idle = p.idle[:last]
		return q
	}
	if p.created == requestQueuesMax {
		return nil
	}
	// A failure counts too, so that not every request tries again where there are no pollers.
	p.created++
	queue, err := newQueue()
	if err != nil {
		return nil
	}
	poller := newPoller(queue)
	if poller == nil {
		queue.free()
		return nil
	}
	return &requestQueue{inbox: inbox{queue, poller}, pool: p}
}

func (p *requestQueues) put(q *requestQueue) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.isClosed {
		q.free()
	} else {
		p.idle = append(p.idle, q)
	}
}

// close frees the idle queues. The other queues are freed when their requests end.
func (p *requestQueues) close() {
	if p == nil {
		return // The zero Node has no pool.
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.isClosed = true
	for _, q := range p.idle {
		q.free()
	}
	p.idle = nil
}

func (q *requestQueue) next(ctx context.Context) (end error) {
	q.alarm.await(ctx, q.queue)
	status := q.queue.takeTags(0, func(tag uint64, reason error) {
		if tag == q.tag && reason != nil {
			end = reason
		}
	})
	if status == ErrNoResources {
		time.Sleep(memoryPause)
	} else if status != statusOK && status != ErrTimeout {
		return newError(status, "")
	}
	return cmp.Or(end, contextError(ctx))
}

func (q *requestQueue) close() {
	q.sub.end()
	q.pool.put(q)
}
