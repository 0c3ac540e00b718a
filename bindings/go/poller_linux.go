//go:build cgo

package clustergossip

import (
	"fmt"
	"sync"
	"syscall"
)

// bell signals on ready that its queue has changes, once after each call of arm.
type bell struct {
	fd    int
	ready chan struct{}
}

// poller waits for all queues, in one goroutine of the process. It only wakes the reader of a queue
// and takes nothing. So no reader delays another, and changes stay in their queue, where they are
// conflated.
type poller struct {
	epoll int
	mu    sync.Mutex
	bells map[int]*bell
}

var pollers struct {
	mu  sync.Mutex
	one *poller
}

// thePoller returns the poller, and starts it on first use. The poller never ends: it costs one
// sleeping thread.
func thePoller() (*poller, error) {
	pollers.mu.Lock()
	defer pollers.mu.Unlock()
	if pollers.one == nil {
		epoll, err := syscall.EpollCreate1(syscall.EPOLL_CLOEXEC)
		if err != nil {
			return nil, causedError(ErrNoResources, fmt.Sprintf("epoll_create1: %v", err), err)
		}
		pollers.one = &poller{epoll: epoll, bells: map[int]*bell{}}
		go pollers.one.run()
	}
	return pollers.one, nil
}

func (p *poller) run() {
	var events [64]syscall.EpollEvent
	for {
		n, err := syscall.EpollWait(p.epoll, events[:], -1)
		if err == syscall.EINTR {
			continue
		}
		if err != nil {
			// This happens only if other code has closed the descriptor. Without the panic, all
			// readers would wait for ever.
			panic(fmt.Sprintf("clustergossip: epoll_wait: %v", err))
		}
		p.mu.Lock()
		for _, event := range events[:n] {
			// The bell may have been removed meanwhile.
			if b := p.bells[int(event.Fd)]; b != nil {
				b.ring()
			}
		}
		p.mu.Unlock()
	}
}

// newBell makes the bell of a queue. It returns nil if queues have no file descriptor.
func newBell(queue queueID) (*bell, error) {
	fd, err := queue.fd()
	if err != nil || fd < 0 {
		return nil, err
	}
	p, err := thePoller()
	if err != nil {
		return nil, err
	}
	b := &bell{fd: fd, ready: make(chan struct{}, 1)}
	p.mu.Lock()
	defer p.mu.Unlock()
	event := syscall.EpollEvent{Events: oneShot, Fd: int32(fd)}
	if err := syscall.EpollCtl(p.epoll, syscall.EPOLL_CTL_ADD, fd, &event); err != nil {
		return nil, causedError(ErrNoResources, fmt.Sprintf("epoll_ctl: %v", err), err)
	}
	p.bells[fd] = b
	return b, nil
}

// Makes epoll report a descriptor once after each arm. Otherwise it would report without end,
// because the descriptor stays readable while the queue has changes.
const oneShot = 1 << 30 // EPOLLONESHOT

func (b *bell) ring() {
	select {
	case b.ready <- struct{}{}:
	default:
	}
}

// arm makes the bell ring once when the queue has changes, at once if it has some now. It returns
// false if the bell was removed.
func (b *bell) arm() bool {
	p := pollers.one
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.bells[b.fd] != b {
		return false
	}
	event := syscall.EpollEvent{Events: syscall.EPOLLIN | oneShot, Fd: int32(b.fd)}
	return syscall.EpollCtl(p.epoll, syscall.EPOLL_CTL_MOD, b.fd, &event) == nil
}

// remove takes the bell out of the poller. Call it before the queue is freed, which closes the
// descriptor.
func (b *bell) remove() {
	p := pollers.one
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.bells[b.fd] == b {
		delete(p.bells, b.fd)
		// This fails only if the descriptor is closed, and then epoll has removed it already.
		_ = syscall.EpollCtl(p.epoll, syscall.EPOLL_CTL_DEL, b.fd, nil)
	}
}
