// Package pb sets and gets protobuf messages as the values of a cluster's entries.
//
//	pb.Set(node, "order", &shop.Order{Id: 7})
//	orders, err := pb.Get[*shop.Order](node, "order") // member id -> message
//
// Messages travel as google.protobuf.Any, so that members in any language read them with their own
// protobuf library. The package has no generated code and registers nothing in protobuf's global
// registry.
//
// It is a separate module, so that programs without protobuf messages do not need protobuf.
package pb

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	clustergossip "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

// Part of a type URL before the full name of the message.
const typeURLPrefix = "type.googleapis.com/"

// ValueOf encodes a message as a value for Node.Set. Within one program, equal messages have equal
// bytes, as clustergossip.IfChanged requires.
func ValueOf(message proto.Message) (clustergossip.Message, error) {
	bytes, err := proto.MarshalOptions{Deterministic: true}.Marshal(message)
	if err != nil {
		return clustergossip.Message{}, err
	}
	return clustergossip.Message{TypeURL: typeURLPrefix + nameOf(message), Bytes: bytes}, nil
}

// Is reports whether the entry's value has the type of message. A message that was packed into a
// google.protobuf.Any counts as its own type.
func Is(entry clustergossip.Entry, message proto.Message) bool {
	_, found := encoded(entry, nameOf(message))
	return found
}

// Into decodes the entry's value into message. It fails with clustergossip.ErrWrongType if the
// value has another type, and with clustergossip.ErrNotFound if the entry was deleted. Plain values
// are messages too: a clustergossip.Text is a google.protobuf.StringValue, an Int an Int64Value.
// Every message can be read as a google.protobuf.Any.
func Into(entry clustergossip.Entry, message proto.Message) error {
	if entry.Value == nil {
		return fmt.Errorf("%q of member %q: the entry was deleted: %w", entry.Key, entry.Member,
			clustergossip.ErrNotFound)
	}
	name := nameOf(message)
	bytes, found := encoded(entry, name)
	if !found && name == anyName && entry.TypeURL != "" {
		bytes, found = packAny(entry.TypeURL, entry.Raw), true
	}
	if !found {
		is := entry.TypeURL
		if is == "" {
			is = "plain bytes"
		}
		return fmt.Errorf("%q of member %q is %s, not %s: %w", entry.Key, entry.Member, is, name,
			clustergossip.ErrWrongType)
	}
	if err := proto.Unmarshal(bytes, message); err != nil {
		return fmt.Errorf("%q of member %q: %w", entry.Key, entry.Member, err)
	}
	return nil
}

// As decodes the entry's value as a new message of type T, a pointer to a generated message. It
// fails like [Into].
func As[T proto.Message](entry clustergossip.Entry) (T, error) {
	var none T
	// The nil pointer of a generated type also has the descriptor.
	message := none.ProtoReflect().New().Interface().(T)
	if err := Into(entry, message); err != nil {
		return none, err
	}
	return message, nil
}

// Set sets one of the node's entries to a message, like Node.Set.
func Set(node *clustergossip.Node, key string, message proto.Message,
	options ...clustergossip.SetOption) (uint64, error) {
	value, err := ValueOf(message)
	if err != nil {
		return 0, err
	}
	return node.Set(key, value, options...)
}

// Get returns the messages of all present members under a key, by member id. It leaves out values
// that have another type or cannot be decoded, and the node warns.
func Get[T proto.Message](node *clustergossip.Node, key string,
	options ...clustergossip.ReadOption) (map[string]T, error) {
	return decoder[T]().Get(node, key, options...)
}

// SharedMessage reads a shared value as a message, by the rules of clustergossip.SharedValue.
func SharedMessage[T proto.Message](node *clustergossip.Node, key string, fallback T) (T, error) {
	return decoder[T]().Shared(node, key, fallback)
}

// OnState reports the changes of [Get], like clustergossip.Decoder.OnState.
func OnState[T proto.Message](node *clustergossip.Node, key string,
	handlers clustergossip.TypedHandlers[T]) (*clustergossip.View[string], error) {
	return decoder[T]().OnState(node, key, handlers)
}

// OnShared reports the shared messages under a prefix, like clustergossip.Decoder.OnShared.
func OnShared[T proto.Message](node *clustergossip.Node, prefix string,
	handlers clustergossip.TypedHandlers[T]) (*clustergossip.View[string], error) {
	return decoder[T]().OnShared(node, prefix, handlers)
}

func decoder[T proto.Message]() clustergossip.Decoder[T] {
	var none T
	return clustergossip.Decoder[T]{Name: nameOf(none), Decode: As[T]}
}

// GetFrom returns one member's message under a key, and whether there is one. It fails with
// clustergossip.ErrWrongType if the value has another type.
func GetFrom[T proto.Message](node *clustergossip.Node, member, key string,
	options ...clustergossip.ReadOption) (T, bool, error) {
	return decoded[T](node.GetFrom(member, key, options...))
}

// GetOwn returns the node's own message under a key, and whether there is one. It fails with
// clustergossip.ErrWrongType if the value has another type.
func GetOwn[T proto.Message](node *clustergossip.Node, key string) (T, bool, error) {
	return decoded[T](node.GetOwn(key))
}

func decoded[T proto.Message](entry clustergossip.Entry, found bool, err error) (T, bool, error) {
	var none T
	if err != nil || !found {
		return none, false, err
	}
	message, err := As[T](entry)
	return message, err == nil, err
}
