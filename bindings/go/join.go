//go:build cgo

package clustergossip

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"time"
)

// Join opens a node for a service, and waits until it is synced with the named cluster.
//
// The node reads the CLUSTER_GOSSIP_* variables, and then the overrides. Its log goes to
// slog.Default(). Without seeds or a registry, it listens only on loopback.
//
// ctx is the lifetime of the service, so pass the context of signal.NotifyContext and not one with
// a timeout. When it is done, the node withdraws its endpoints and starts no further job. It stays
// usable for requests in flight until you call [Node.Close], which waits for running jobs.
//
// Join fails like [OpenEnv], with ErrTimeout and the reason if the node is not synced after 15 s,
// and with an error that wraps that of ctx if ctx is done first.
func Join(ctx context.Context, cluster string, overrides ...Configuration) (*Node, error) {
	if err := contextError(ctx); err != nil {
		return nil, err
	}
	overrides = append(slices.Clip(overrides), Config{"cluster": cluster})
	n, err := openWith(overrides, readEnv(os.Environ()))
	if err != nil {
		return nil, err
	}
	// The log outlives ctx, because the shutdown has warnings too.
	if err := cmp.Or(n.LogTo(context.Background(), nil), n.awaitJoined(ctx)); err != nil {
		_ = n.Close()
		return nil, err
	}
	cancel := context.AfterFunc(ctx, n.withdraw)
	// Otherwise a context that never ends would keep a closed node reachable.
	context.AfterFunc(n.serving, func() { cancel() })
	return n, nil
}

// awaitJoined is WaitSynced with the time limit of Join.
func (n *Node) awaitJoined(ctx context.Context) error {
	id, err := gossip_watch_node(n.id, waitSynced, 0, nil)
	if err != nil {
		return err
	}
	defer id.free()
	limited, cancel := context.WithTimeout(ctx, joinTimeoutMS*time.Millisecond)
	defer cancel()
	_, err = n.wait(limited, id, 0)
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		// The caller has set no deadline, so return the library's ErrTimeout.
		_, err = id.look(0)
	}
	return err
}

// withdraw begins an orderly shutdown, and waits until clients have stopped using the endpoints.
func (n *Node) withdraw() {
	n.endServices()
	// This fails only if the node is closed, and then it has no endpoints.
	_ = gossip_withdraw(n.id)
}

// endServices makes each Registration withdraw its endpoint. It does not wait.
func (n *Node) endServices() {
	// A zero Node has no services.
	if n.stopServing != nil {
		n.stopServing()
	}
}
