//go:build cgo

package clustergossip

// The text form of the enumerations, for their methods in enums.go.

import (
	"encoding"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

type enum interface{ ~int32 | ~uint32 }

// enumString returns the name of a value, or its type and number if it has none.
func enumString[T enum](value T, typeName string, names map[T]string) string {
	if name, known := names[value]; known {
		return name
	}
	return fmt.Sprintf("%s(%d)", typeName, int64(value))
}

// maskString returns the names of a mask's bits, and then those without a name as one number.
func maskString[T enum](mask T, typeName string, names map[T]string) string {
	var words []string
	rest := mask
	for bit := T(1); bit != 0; bit <<= 1 {
		if name, known := names[bit]; known && mask&bit != 0 {
			words = append(words, name)
			rest &^= bit
		}
	}
	if rest != 0 || mask == 0 {
		words = append(words, fmt.Sprintf("%s(%#x)", typeName, uint32(rest)))
	}
	return strings.Join(words, "|")
}

// enumText returns the name of a value, or its number if it has none.
func enumText[T enum](value T, names map[T]string) []byte {
	if name, known := names[value]; known {
		return []byte(name)
	}
	return strconv.AppendInt(nil, int64(value), 10)
}

// maskText returns the bits of a mask as enumText does, separated by |.
func maskText[T enum](mask T, names map[T]string) []byte {
	text := []byte{}
	for bit := T(1); bit != 0; bit <<= 1 {
		if mask&bit != 0 {
			text = append(append(text, '|'), enumText(bit, names)...)
		}
	}
	if mask == 0 {
		return []byte("0")
	}
	return text[1:]
}

// parseEnum reads a name, in any case, or a number.
func parseEnum[T enum](out *T, text string, names map[T]string) error {
	for value, name := range names {
		if strings.EqualFold(name, text) {
			*out = value
			return nil
		}
	}
	number, err := strconv.ParseInt(text, 10, 64)
	if err != nil || int64(T(number)) != number {
		return newError(ErrInvalidArgument, fmt.Sprintf("%.100q is not a %T; use one of %s", text,
			*out, strings.Join(slices.Sorted(maps.Values(names)), ", ")))
	}
	*out = T(number)
	return nil
}

// parseMask reads what maskText writes.
func parseMask[T enum](out *T, text string, names map[T]string) error {
	var mask, bits T
	for part := range strings.SplitSeq(text, "|") {
		if err := parseEnum(&bits, strings.TrimSpace(part), names); err != nil {
			return err
		}
		mask |= bits
	}
	*out = mask
	return nil
}

// unmarshalEnum reads a JSON text, or a number, which stored data may contain.
func unmarshalEnum(out encoding.TextUnmarshaler, data []byte) error {
	if string(data) == "null" {
		return nil
	}
	var text string
	if json.Unmarshal(data, &text) == nil {
		data = []byte(text)
	}
	return out.UnmarshalText(data)
}
