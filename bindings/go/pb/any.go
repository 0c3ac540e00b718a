package pb

// This file encodes google.protobuf.Any by hand, because importing anypb would register its type.

import (
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	clustergossip "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

const (
	anyName       = "google.protobuf.Any"
	anyURLField   = 1
	anyValueField = 2
)

func nameOf(message proto.Message) string {
	return string(message.ProtoReflect().Descriptor().FullName())
}

// encoded returns the entry's message if it has this type, either directly or inside an Any.
func encoded(entry clustergossip.Entry, name string) ([]byte, bool) {
	url, value := entry.TypeURL, entry.Raw
	if name != anyName && strings.HasSuffix(url, "/"+anyName) {
		url, value = unpackAny(value)
	}
	return value, strings.HasSuffix(url, "/"+name)
}

func packAny(url string, value []byte) []byte {
	packed := protowire.AppendTag(nil, anyURLField, protowire.BytesType)
	packed = protowire.AppendString(packed, url)
	packed = protowire.AppendTag(packed, anyValueField, protowire.BytesType)
	return protowire.AppendBytes(packed, value)
}

// unpackAny returns an empty URL if packed is malformed.
func unpackAny(packed []byte) (url string, value []byte) {
	for len(packed) > 0 {
		field, kind, size := protowire.ConsumeField(packed)
		if size < 0 {
			return "", nil
		}
		if kind == protowire.BytesType {
			_, _, tagSize := protowire.ConsumeTag(packed)
			content, _ := protowire.ConsumeBytes(packed[tagSize:])
			switch field {
			case anyURLField:
				url = string(content)
			case anyValueField:
				value = content
			}
		}
		packed = packed[size:]
	}
	return url, value
}
