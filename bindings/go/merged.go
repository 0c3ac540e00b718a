//go:build cgo

package clustergossip

import (
	"context"
	"errors"
	"iter"
	"reflect"
	"runtime"
)

// Merged merges the values that all present members have under a key into one. It returns nil if
// there is no result, as while the node is not synced. [Node.MergedChanges] reports further
// results.
func (n *Node) Merged(key string, merge Merge) (Value, error) {
	defer runtime.KeepAlive(n)
	list, err := gossip_merge(n.id, key, int32(merge))
	if err != nil {
		return nil, err
	}
	entry, _, err := list.first(texts{key: key})
	return entry.Value, err
}

// MergedChanges subscribes to the merged value of a key: the present one, then each that differs
// from the one before. The results are changes of KindMerged, whose Value is nil if there is none.
// One change of KindInitialDone follows the first.
func (n *Node) MergedChanges(key string, merge Merge) (*Subscription, error) {
	defer runtime.KeepAlive(n)
	return n.subscribe(func(queue queueID) error {
		_, err := gossip_merge_queue(n.id, key, int32(merge), queue, 0)
		return err
	})
}

// Fold merges the entries of all present members under a key by your own rule, which gets them by
// member id. The sequence has the first result, then each that is not deeply equal to the one
// before. It has none while the node is not synced. It ends with an error of [Subscription.Take],
// for example when the context is done.
func Fold[T any](ctx context.Context, n *Node, key string,
	rule func(map[string]Entry) T) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		var last, none T
		changes, err := n.Subscribe(Filter{Kinds: KindEntries | KindMembers | KindSynced, Key: key})
		if err == nil {
			defer changes.Close()
		}
		for first := true; err == nil; {
			var entries map[string]Entry
			entries, err = n.Get(key, ReadOption{flags: getSynced})
			if err != nil && !errors.Is(err, ErrNotReady) {
				break
			}
			if entries != nil {
				if result := rule(entries); first || !reflect.DeepEqual(result, last) {
					if first, last = false, result; !yield(result, nil) {
						return
					}
				}
			}
			// Take only polls with a context that was done from the start.
			if _, err = changes.Take(ctx); err == nil {
				err = ctx.Err()
			}
		}
		yield(none, err)
	}
}
