//go:build cgo

package clustergossip

// Calls that write and read entries and journals.

import (
	"fmt"
	"reflect"
	"time"
	"unsafe"
)

// content is a value as the library takes it. It refers to the memory of the value.
type content struct {
	kind    int32
	data    []byte
	typeURL string
}

// contentOf keeps the bytes of a number in bits, so that they stay on the caller's stack.
func contentOf(value Value, bits *uint64) (content, error) {
	number := unsafe.Slice((*byte)(unsafe.Pointer(bits)), unsafe.Sizeof(*bits))
	switch value := value.(type) {
	case Bytes:
		return content{kind: valueBytes, data: value}, nil
	case JSON:
		return content{kind: valueJSON, data: value}, nil
	case Text:
		return content{kind: valueText, data: bytesOf(string(value))}, nil
	case Bool:
		*(*Bool)(unsafe.Pointer(bits)) = value
		return content{kind: valueBool, data: number[:1]}, nil
	case Int:
		*bits = uint64(value)
		return content{kind: valueInt, data: number}, nil
	case Float:
		*(*Float)(unsafe.Pointer(bits)) = value
		return content{kind: valueDouble, data: number}, nil
	case Message:
		if value.TypeURL == "" {
			return content{}, newError(ErrInvalidArgument,
				"Message.TypeURL must not be empty; use Bytes for plain bytes")
		}
		return content{valueMessage, value.Bytes, value.TypeURL}, nil
	default:
		return content{}, newError(ErrInvalidArgument, fmt.Sprintf(
			"the value must be Bytes, Text, Bool, Int, Float, JSON or Message, not %v",
			reflect.TypeOf(value)))
	}
}

func (n nodeID) set(key string, value Value, ttl time.Duration, flags uint32,
	shared bool) (uint64, error) {
	c, err := contentOf(value, new(uint64))
	if err != nil {
		return 0, err
	}
	switch {
	case shared && c.kind == valueMessage:
		return gossip_share(n, key, c.typeURL, c.data, ttl, flags)
	case shared:
		return gossip_share_plain(n, key, c.kind, c.data, ttl, flags)
	case c.kind == valueMessage:
		return gossip_set_with(n, key, c.typeURL, c.data, ttl, flags)
	}
	return gossip_set_plain(n, key, c.kind, c.data, ttl, flags)
}

// append appends an entry to a journal and returns its position.
func (n nodeID) append(key string, value Value, keep int) (uint64, error) {
	c, err := contentOf(value, new(uint64))
	if err != nil {
		return 0, err
	}
	if c.kind == valueMessage {
		return gossip_append(n, key, c.typeURL, c.data, keep)
	}
	return gossip_append_plain(n, key, c.kind, c.data, keep)
}

// get reads entries of one member, or of all members if member is nil.
func (n nodeID) get(member *string, key string, flags uint32) ([]Entry, error) {
	list, err := gossip_get(n, member, key, flags)
	if err != nil {
		return nil, err
	}
	return list.all(texts{key: key})
}
