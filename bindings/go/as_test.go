package clustergossip_test

import (
	"errors"
	"math"
	"strings"
	"testing"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

// readsAs checks As for a value that fits the type.
func readsAs[T cg.Plain](t *testing.T, value cg.Value, expected T) {
	t.Helper()
	found, err := cg.As[T](value)
	if err != nil || any(found) != any(expected) {
		t.Errorf("%v: %v, %v, not %v", value, found, err, expected)
	}
}

// refuses checks As for a value that does not fit, and the words of the error.
func refuses[T cg.Plain](t *testing.T, value cg.Value, words ...string) {
	t.Helper()
	found, err := cg.As[T](value)
	if !errors.Is(err, cg.ErrWrongType) {
		t.Errorf("%v: %v, %v", value, found, err)
		return
	}
	for _, word := range words {
		if !strings.Contains(err.Error(), word) {
			t.Errorf("%q does not contain %q", err, word)
		}
	}
}

func TestNumbersAsOtherTypes(t *testing.T) {
	readsAs(t, cg.Int(1), 1.0)
	readsAs(t, cg.Float(0.7), 0.7)
	readsAs(t, cg.Float(3), 3)
	readsAs(t, cg.Int(255), uint8(255))
	readsAs(t, cg.Int(math.MinInt64), float64(math.MinInt64))
	readsAs(t, cg.Float(0.5), float32(0.5))
	refuses[float64](t, cg.Int(1<<53+1), "9007199254740993", "float64")
	refuses[float64](t, cg.Int(math.MaxInt64))
	readsAs(t, cg.Float(0.1), float32(0.1))
	refuses[float32](t, cg.Float(1e300))
	refuses[float32](t, cg.Float(1e-300))
	refuses[int](t, cg.Float(0.7), "0.7", "int")
	refuses[int](t, cg.Float(math.NaN()))
	refuses[int64](t, cg.Float(1<<63))
	refuses[int32](t, cg.Int(3000000000), "3000000000", "int32")
	refuses[uint](t, cg.Int(-1), "-1")
}

func TestOtherValuesAsTypes(t *testing.T) {
	type name string
	readsAs(t, cg.Text("a"), "a")
	readsAs(t, cg.Text("a"), name("a"))
	readsAs(t, cg.Bool(true), true)
	if found, err := cg.As[[]byte](cg.Bytes("x")); err != nil || string(found) != "x" {
		t.Errorf("%v, %v", found, err)
	}
	refuses[int](t, cg.Text("12"), `"12"`)
	refuses[string](t, nil, "nil")
	refuses[bool](t, cg.Int(1))
	refuses[float64](t, cg.Message{TypeURL: "shop.Order"}, "shop.Order")
}
