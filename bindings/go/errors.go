//go:build cgo

package clustergossip

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"syscall"
)

// Status is the result of a call of the library. The constants Err... are statuses. Compare errors
// with them:
//
//	if errors.Is(err, clustergossip.ErrNotFound) { ... }
//
// errors.Is also matches the errors of the standard library with the same meaning: fs.ErrNotExist
// for ErrNotFound, fs.ErrClosed for ErrClosed, os.ErrDeadlineExceeded for ErrTimeout, and
// errors.ErrUnsupported for ErrNotSupported.
type Status int32

// Error returns the meaning of the status as a sentence, and its name.
func (s Status) Error() string {
	return fmt.Sprintf("%s (%s)", statusText(s), s.Name())
}

// Name returns the name that the status has in all languages, as "GOSSIP_ERR_TIMEOUT";
// "GOSSIP_ERR_UNKNOWN" for an unknown number.
func (s Status) Name() string {
	return statusName(s)
}

// CanRetry reports whether the same call may succeed later without a change by the caller.
func (s Status) CanRetry() bool {
	return statusCanRetry(s)
}

// Is reports whether target is the standard library's error with the same meaning, for errors.Is.
func (s Status) Is(target error) bool {
	switch target {
	case fs.ErrNotExist:
		return s == ErrNotFound
	case fs.ErrClosed:
		return s == ErrClosed
	case os.ErrDeadlineExceeded:
		return s == ErrTimeout
	case errors.ErrUnsupported:
		return s == ErrNotSupported
	}
	return false
}

// Error is the error of a failed call. A call that its context ends returns the context's error
// instead.
//
// errors.Is and errors.As find its status, and also its cause. An error of the operating system is
// a [syscall.Errno]: [ErrBind] may be syscall.EADDRINUSE, and a missing file is fs.ErrNotExist.
type Error struct {
	// Status is the value to compare with errors.Is.
	Status Status
	// Name is the result of [Status.Name].
	Name string
	// Message describes the problem.
	Message string

	cause error
}

// Error returns the message and the name of the status.
func (e *Error) Error() string {
	return fmt.Sprintf("%s (%s)", e.Message, e.Name)
}

// Unwrap returns the status.
func (e *Error) Unwrap() error {
	return e.Status
}

// Is reports whether the cause matches target, for errors.Is.
func (e *Error) Is(target error) bool {
	return errors.Is(e.cause, target)
}

// As finds target in the status or else in the cause, for errors.As.
func (e *Error) As(target any) bool {
	return errors.As(e.Status, target) || errors.As(e.cause, target)
}

// newError returns an Error. An empty message stands for the library's text of the status.
func newError(status Status, message string) error {
	return causedError(status, message, nil)
}

// causedError is newError with a cause, which may be nil.
func causedError(status Status, message string, cause error) error {
	if message == "" {
		message = statusText(status)
	}
	return &Error{Status: status, Name: status.Name(), Message: message, cause: cause}
}

// systemError returns the error of the operating system that a message of the library names, or
// nil. The library passes its number in no other way.
func systemError(message string) error {
	_, rest, found := strings.Cut(message, " (os error ")
	if !found {
		return nil
	}
	var number syscall.Errno
	if _, err := fmt.Sscanf(rest, "%d)", &number); err != nil {
		return nil
	}
	return number
}

// contextError returns the error of a context that is done, together with its cause.
func contextError(ctx context.Context) error {
	if ctx == nil {
		return nilArgument("context")
	}
	err := ctx.Err()
	if err == nil || context.Cause(ctx) == err {
		return err
	}
	return fmt.Errorf("%w: %w", err, context.Cause(ctx))
}

func nilArgument(what string) error {
	return newError(ErrInvalidArgument, "the "+what+" is nil")
}

// check returns the error of a status; nil for success.
func check(status Status) error {
	if status == statusOK {
		return nil
	}
	return newError(status, "")
}

// libraryError is the reason why the loaded library cannot be used, or nil. Open returns it.
var libraryError error

func init() {
	libraryError = checkLibrary(abiVersion(), statusName)
}

// checkLibrary checks that the loaded library has the ABI version and the statuses for which this
// package was compiled.
func checkLibrary(abi uint32, name func(Status) string) error {
	if abi != ABIVersion {
		return fmt.Errorf("the loaded libcluster_gossip has ABI version %d, "+
			"this program was built for ABI version %d", abi, ABIVersion)
	}
	for status, expected := range statusNames {
		if found := name(status); found != expected {
			return fmt.Errorf(
				"the loaded libcluster_gossip calls status %d %s, this program was built for %s",
				int32(status), found, expected)
		}
	}
	return nil
}
