//go:build cgo

package clustergossip

import (
	"cmp"
	"context"
	"errors"
	"runtime"
	"time"
)

// ListenOptions are the options of [Node.Listen].
type ListenOptions struct {
	NoSelf  bool // Skip this node's own messages.
	Replies bool // Also receive requests, each of which needs a [Node.Reply].
}

// To selects the receivers of a message or request. The zero value selects all listeners.
type To struct {
	member *string
	key    *string
	flags  uint32
}

// ToAll selects all listeners.
func ToAll() To { return To{} }

// ToAny selects one listener, round robin.
func ToAny() To { return To{flags: sendAny} }

// ToMember selects the member with this ID.
func ToMember(id string) To { return To{member: &id} }

// ToMemberWithGrace is like [ToMember], but a message or request is queued for a dead member within
// its MessageGrace, even if the node is a backplane.
func ToMemberWithGrace(id string) To { return To{member: &id, flags: sendWithGrace} }

// ToKey selects the listening member that owns a routing key, by the hash and weights of
// [Node.Owners]. If that member stops listening before it has started a request, the next owner
// gets the request.
func ToKey(key string) To { return To{key: &key, flags: sendAny} }

// NoSelf excludes this node's own listeners.
func (t To) NoSelf() To { return To{t.member, t.key, t.flags | sendNoSelf} }

// Reply is one member's outcome in [Node.RequestAll]: a value, or the reason why it has none.
type Reply struct {
	Member string
	Status ReplyStatus
	Value  Value
	Reason string
}

// Listen subscribes to a topic's messages. Their Member is the sender, and Gap reports a loss.
func (n *Node) Listen(topic string, options ListenOptions) (*Subscription, error) {
	var flags uint32
	if options.NoSelf {
		flags |= subNoSelf
	}
	if options.Replies {
		flags |= subReplies
	}
	listener, err := n.subscribe(func(queue queueID) error {
		_, err := gossip_listen_queue(n.id, topic, flags, queue, 0)
		return cmp.Or(err, gossip_queue_set_reader(queue, readerTracked))
	})
	if err == nil {
		listener.isListener = true
	}
	return listener, err
}

// OnRequest starts a goroutine that replies to each request with the handler's result. An error
// fails the request. The goroutine ends with the context or the node. When the context ends, the
// waiting requests are refused, so that their callers can retry.
//
// A panic in the handler fails only its request. The caller gets ErrRequestFailed with the panic's
// value, and the stack trace is printed to standard error.
func (n *Node) OnRequest(ctx context.Context, topic string,
	handler func(Change) (Value, error)) error {
	if ctx == nil || handler == nil {
		return nilArgument("context or handler")
	}
	requests, err := n.Listen(topic, ListenOptions{Replies: true})
	if err != nil {
		return err
	}
	handler = recoverPanics(handler)
	requests.runsHandler = true
	go func() {
		defer requests.Close()
		// Does not wait for a running handler.
		defer context.AfterFunc(ctx, func() { requests.Close() })()
		for request, err := range requests.All(ctx) {
			if err != nil || request.Gap {
				continue
			}
			value, err := handler(request)
			if err == nil && request.Seq != 0 {
				err = n.Reply(request, value)
			}
			if err != nil {
				_ = n.ReplyError(request, err.Error())
			}
		}
	}()
	return nil
}

// Listeners returns the IDs of the members that listen to a topic.
func (n *Node) Listeners(topic string) (ids []string, err error) {
	defer runtime.KeepAlive(n)
	rows, err := gossip_listeners(n.id, &topic)
	for _, row := range rows {
		ids = append(ids, row.texts[1])
	}
	return ids, err
}

// ListenersWithGrace is like [Node.Listeners], but includes dead members within their MessageGrace.
func (n *Node) ListenersWithGrace(topic string) (ids []string, err error) {
	defer runtime.KeepAlive(n)
	rows, err := gossip_listeners_with_grace(n.id, topic)
	for _, row := range rows {
		ids = append(ids, row.texts[1])
	}
	return ids, err
}

// Send sends a message, and returns the number of receivers. It never waits: after ErrLimit, call
// [Node.WaitSendRoom] and send again.
func (n *Node) Send(to To, topic string, value Value) (int, error) {
	defer runtime.KeepAlive(n)
	c, err := contentOf(value, new(uint64))
	if err != nil {
		return 0, err
	}
	if to.key != nil {
		key := bytesOf(*to.key)
		return gossip_send_by_key(n.id, key, topic, c.kind, &c.typeURL, c.data, to.flags)
	}
	return gossip_send(n.id, to.member, topic, c.kind, &c.typeURL, c.data, to.flags)
}

// Request sends a request to one listener, and waits for the reply until the context's deadline, or
// for at most 60 s. It fails with ErrNotFound if no handler received the request, ErrRequestFailed
// if the handler failed, or ErrTimeout, which at the deadline is also context.DeadlineExceeded.
func (n *Node) Request(ctx context.Context, to To, topic string, value Value) (Entry, error) {
	if to.member == nil && to.flags&sendAny == 0 {
		return Entry{}, newError(ErrInvalidArgument, "use RequestAll to ask all listeners")
	}
	list, err := ask(ctx, n, to, Entry{Key: topic, Value: value}, gossip_watch_reply)
	if why, is := err.(*Error); is && why.Status == ErrTimeout && timeLeft(ctx) <= 0 {
		why.cause = context.DeadlineExceeded
	}
	if err != nil {
		return Entry{}, err
	}
	reply, _, err := list.first(texts{key: topic})
	return reply, err
}

// RequestAll is like [Node.Request], but returns each receiver's outcome, also after the deadline.
func (n *Node) RequestAll(ctx context.Context, to To, topic string, value Value) ([]Reply, error) {
	outcomes, err := ask(ctx, n, to, Entry{Key: topic, Value: value}, gossip_watch_replies)
	var replies []Reply
	for _, each := range outcomes {
		replies = append(replies, Reply{each.Member, ReplyStatus(each.Code), each.Value, each.Text})
	}
	return replies, err
}

// Reply replies to a request. It fails with ErrTimeout if the request has expired or was answered.
func (n *Node) Reply(request Change, value Value) error {
	defer runtime.KeepAlive(n)
	c, err := contentOf(cmp.Or[Value](value, Bytes{}), new(uint64))
	if err != nil {
		return err
	}
	return gossip_reply(n.id, request.Seq, c.kind, &c.typeURL, c.data)
}

// ReplyError is like [Node.Reply], but fails the request.
func (n *Node) ReplyError(request Change, reason string) error {
	defer runtime.KeepAlive(n)
	return gossip_reply_error(n.id, request.Seq, bytesOf(reason))
}

// WaitListening waits until the node is synced and the other members know its listeners.
func (n *Node) WaitListening(ctx context.Context) error { return n.await(ctx, waitListening, 0) }

// WaitSent waits until all messages sent so far are acknowledged or dropped.
func (n *Node) WaitSent(ctx context.Context) error { return n.await(ctx, waitSent, 0) }

// WaitDelivered waits until responsive receivers have queued all messages sent so far.
func (n *Node) WaitDelivered(ctx context.Context) error { return n.await(ctx, waitDelivered, 0) }

// WaitSendRoom waits until the node is synced and size bytes fit into the send buffer.
func (n *Node) WaitSendRoom(ctx context.Context, size int) error {
	return n.await(ctx, waitSendRoom, uint64(max(size, 0)))
}

// ask sends a request, waits until it ends, and reads its result.
func ask[T any](ctx context.Context, n *Node, to To, request Entry,
	read func(watchID) (T, error)) (none T, err error) {
	defer runtime.KeepAlive(n)
	c, err := contentOf(request.Value, new(uint64))
	if err = cmp.Or(err, contextError(ctx)); err != nil {
		return none, err
	}
	var id watchID
	timeout := max(timeLeft(ctx), time.Millisecond)
	if to.key != nil {
		id, err = gossip_watch_request_by_key(n.id, bytesOf(*to.key), request.Key, c.kind,
			&c.typeURL, c.data, to.flags, timeout)
	} else {
		id, err = gossip_watch_request(n.id, to.member, request.Key, c.kind, &c.typeURL, c.data,
			to.flags, timeout)
	}
	if err != nil {
		return none, err
	}
	defer id.free()
	err = n.poll(ctx, id, n.queues.subscribe, func(flags uint32) error {
		_, err := id.look(flags)
		return err
	})
	if err != nil && !errors.Is(err, context.DeadlineExceeded) {
		return none, err
	}
	return read(id)
}

func timeLeft(ctx context.Context) time.Duration {
	if deadline, has := ctx.Deadline(); has {
		return min(time.Until(deadline), time.Minute)
	}
	return time.Minute
}
