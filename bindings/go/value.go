//go:build cgo

package clustergossip

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
)

// Value is the value of an entry: [Bytes], [Text], [Bool], [Int], [Float], [JSON] or [Message].
// Members in other languages read it as a type of their own language, and their values are read
// here as one of these types.
//
//	switch value := entry.Value.(type) {
//	case clustergossip.Text:
//		fmt.Println("a text:", string(value))
//	case clustergossip.Int:
//		fmt.Println("a number:", int64(value))
//	}
//
// [As] returns a value as a type of Go, and numbers of both kinds as either.
type Value interface {
	isValue()
}

// Bytes is a value of plain bytes.
type Bytes []byte

// Text is a text in UTF-8.
type Text string

// Bool is a boolean.
type Bool bool

// Int is a 64-bit integer.
type Int int64

// Float is a 64-bit floating-point number.
type Float float64

// JSON is a structured value, as JSON text. Members in other languages read it as their own maps
// and lists. Use [JSONOf] to make one, and [JSON.Into] to read it.
type JSON []byte

// JSONOf encodes a map, slice or struct with the package encoding/json.
func JSONOf(value any) (JSON, error) {
	return json.Marshal(value)
}

// Into decodes the value into a map, slice or struct, like json.Unmarshal.
func (j JSON) Into(out any) error {
	return json.Unmarshal(j, out)
}

// String returns the JSON text.
func (j JSON) String() string {
	return string(j)
}

// MarshalJSON returns the value itself, as json.RawMessage does; null for an empty one.
//
// If the value is a string that [JSON.UnmarshalJSON] would decode as base64, its first character is
// escaped: "e30=" becomes "\u006530=", which is the same string to every JSON parser.
func (j JSON) MarshalJSON() ([]byte, error) {
	if len(j) == 0 {
		return []byte("null"), nil
	}
	if text, decoded := base64Document(j); decoded != nil {
		return fmt.Appendf(nil, `"\u%04x%s`, text[0], strconv.Quote(text[1:])[1:]), nil
	}
	return j, nil
}

// UnmarshalJSON keeps a copy of the data. A string that holds an object or array in base64 is
// decoded, because stored data may have that format. [JSON.MarshalJSON] marks strings that
// only look like that format.
func (j *JSON) UnmarshalJSON(data []byte) error {
	switch text, decoded := base64Document(data); {
	case decoded == nil:
		*j = bytes.Clone(data)
	case bytes.HasPrefix(data, []byte(`"\u`)):
		*j = JSON(strconv.Quote(text))
	default:
		*j = decoded
	}
	return nil
}

// base64Document decodes a JSON string that holds an object or array in base64. For any other JSON
// value, decoded is nil.
func base64Document(data []byte) (text string, decoded []byte) {
	if !bytes.HasPrefix(bytes.TrimSpace(data), []byte(`"`)) || json.Unmarshal(data, &text) != nil {
		return "", nil
	}
	decoded, err := base64.StdEncoding.DecodeString(text)
	if err != nil || !json.Valid(decoded) || !bytes.ContainsAny(bytes.TrimSpace(decoded)[:1], "{[") {
		return "", nil
	}
	return text, decoded
}

// Message is a value of any other type, as in google.protobuf.Any. The module clustergossip/pb
// converts it from and to protobuf messages.
type Message struct {
	// TypeURL names the type, as "type.googleapis.com/shop.Order". It has 1 to 255 bytes.
	TypeURL string
	// Bytes is the encoded message.
	Bytes []byte
}

func (Bytes) isValue()   {}
func (Text) isValue()    {}
func (Bool) isValue()    {}
func (Int) isValue()     {}
func (Float) isValue()   {}
func (JSON) isValue()    {}
func (Message) isValue() {}

// Equal reports whether two values have the same type and content. Floats are compared by their
// bits, so that NaN equals itself. Use it instead of ==, which panics for Bytes, JSON and Message.
func Equal(a, b Value) bool {
	switch a := a.(type) {
	case Bytes:
		b, same := b.(Bytes)
		return same && bytes.Equal(a, b)
	case JSON:
		b, same := b.(JSON)
		return same && bytes.Equal(a, b)
	case Float:
		b, same := b.(Float)
		return same && math.Float64bits(float64(a)) == math.Float64bits(float64(b))
	case Message:
		b, same := b.(Message)
		return same && a.TypeURL == b.TypeURL && bytes.Equal(a.Bytes, b.Bytes)
	}
	switch b.(type) {
	case Bytes, JSON, Message:
		return false
	}
	return a == b
}
