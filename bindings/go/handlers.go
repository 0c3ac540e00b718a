//go:build cgo

package clustergossip

import (
	"bytes"
	"fmt"
	"os"
	"runtime/debug"
)

// recoverPanics wraps a handler for [Node.OnRequest], so that a panic fails only its request
// instead of ending the process.
func recoverPanics(handler func(Change) (Value, error)) func(Change) (Value, error) {
	return func(request Change) (reply Value, err error) {
		defer recoverAsError("a request handler", &err)
		return handler(request)
	}
}

// recoverAsError prints a panic with its stack trace, and stores it in err. Defer it directly,
// because recover has no effect in a nested call.
func recoverAsError(what string, err *error) {
	if cause := recover(); cause != nil {
		fmt.Fprintf(os.Stderr, "clustergossip: %s has panicked: %v\n%s", what, cause, debug.Stack())
		*err = fmt.Errorf("panic: %v", cause)
	}
}

// HasValue tests the value of a reply. It returns false for nil, for the empty [Bytes] that arrive
// when a handler in any language returns nothing, and for the JSON null of a Node.js handler. It
// returns true for 0, false and an empty [Text].
func HasValue(value Value) bool {
	switch value := value.(type) {
	case Bytes:
		return len(value) > 0
	case JSON:
		return string(bytes.TrimSpace(value)) != "null"
	}
	return value != nil
}
