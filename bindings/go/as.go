//go:build cgo

package clustergossip

import (
	"fmt"
	"math"
	"reflect"
)

// Plain is a type as which [As] reads a value.
type Plain interface {
	~string | ~bool | ~[]byte | ~float64 | ~float32 |
		~int | ~int8 | ~int16 | ~int32 | ~int64 | ~uint | ~uint8 | ~uint16 | ~uint32 | ~uint64
}

// As returns a value as a plain type of Go:
//
//	load, err := clustergossip.As[float64](entry.Value)
//
// A number is returned as any type that holds it exactly, because one member may write Int(1) and
// another Float(0.7) under the same key. A Float is also returned as the nearest float32. As fails
// with ErrWrongType if the value does not fit the type; the message names both.
func As[T Plain](value Value) (T, error) {
	var out T
	if !assign(reflect.ValueOf(&out).Elem(), value) {
		return out, newError(ErrWrongType,
			fmt.Sprintf("the value is %s, which cannot be read as %T", describe(value), out))
	}
	return out, nil
}

// assign sets out to the value. It returns false if the value does not fit.
func assign(out reflect.Value, value Value) bool {
	switch kind := out.Kind(); {
	case kind == reflect.String:
		text, is := value.(Text)
		out.SetString(string(text))
		return is
	case kind == reflect.Bool:
		truth, is := value.(Bool)
		out.SetBool(bool(truth))
		return is
	case kind == reflect.Slice:
		data, is := value.(Bytes)
		out.SetBytes(data)
		return is
	case out.CanFloat():
		number, exact := toFloat(value)
		if kind == reflect.Float32 && float64(float32(number)) != number && !math.IsNaN(number) {
			_, isFloat := value.(Float)
			exact = isFloat && !out.OverflowFloat(number) && float32(number) != 0
		}
		if exact {
			out.SetFloat(number)
		}
		return exact
	case out.CanInt():
		number, exact := toInt(value)
		exact = exact && !out.OverflowInt(number)
		if exact {
			out.SetInt(number)
		}
		return exact
	default:
		number, exact := toUint(value)
		exact = exact && !out.OverflowUint(number)
		if exact {
			out.SetUint(number)
		}
		return exact
	}
}

// toFloat returns a number, and whether no digit is lost.
func toFloat(value Value) (float64, bool) {
	switch value := value.(type) {
	case Float:
		return float64(value), true
	case Int:
		number := float64(value)
		// 2^63 is beyond the largest int64, so it cannot be converted back.
		return number, number < 1<<63 && int64(number) == int64(value)
	}
	return 0, false
}

// toInt returns a number, and whether it is one without decimals that fits.
func toInt(value Value) (int64, bool) {
	switch value := value.(type) {
	case Int:
		return int64(value), true
	case Float:
		number := float64(value)
		if number >= -1<<63 && number < 1<<63 && math.Trunc(number) == number {
			return int64(number), true
		}
	}
	return 0, false
}

// toUint is toInt for unsigned types, which also hold the floats from 2^63 up to 2^64.
func toUint(value Value) (uint64, bool) {
	if number, is := value.(Float); is && number >= 1<<63 && number < 1<<64 {
		return uint64(number), true
	}
	number, exact := toInt(value)
	return uint64(number), exact && number >= 0
}

// describe returns a value in words, for errors.
func describe(value Value) string {
	switch value := value.(type) {
	case nil:
		return "nil"
	case Bytes:
		return fmt.Sprintf("%d bytes", len(value))
	case Text:
		return fmt.Sprintf("the text %.100q", string(value))
	case JSON:
		return fmt.Sprintf("the JSON %.100q", []byte(value))
	case Message:
		return "a message of type " + value.TypeURL
	}
	return fmt.Sprintf("%v (%T)", value, value)
}
