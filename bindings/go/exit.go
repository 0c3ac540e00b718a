//go:build cgo

package clustergossip

import "runtime"

// reportPanic tells the cluster if a deferred Close runs because of a panic, so that the end of
// the program does not look like a clean stop. It reads the stack, because recover would end the
// panic.
func (n *Node) reportPanic() {
	var callers [16]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers[:])])
	for more := true; more; {
		var frame runtime.Frame
		if frame, more = frames.Next(); frame.Function == "runtime.gopanic" {
			// Only reports depend on this call.
			_ = gossip_exit_error(n.id, []byte("a panic"))
			return
		}
	}
}
