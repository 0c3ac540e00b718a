package clustergossip_test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"strings"
	"sync"
	"syscall"
	"testing"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

// Signals of the program and of its profiler go to threads of Go, not to those of the library.
func TestSignalsWhileNodesWork(t *testing.T) {
	var profile bytes.Buffer
	must(t, pprof.StartCPUProfile(&profile))
	defer pprof.StopCPUProfile()
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGUSR1)
	defer signal.Stop(signals)

	writer, reader := pair(t)
	changes := subscribe(t, reader, cg.Filter{Member: "writer"})
	for i := range 2000 {
		must(t, syscall.Kill(os.Getpid(), syscall.SIGUSR1))
		set(t, writer, "key", cg.Int(i))
		<-signals
	}
	for last := cg.Value(nil); last != cg.Int(1999); {
		taken := collect(t, changes, 1)
		last = taken[len(taken)-1].Value
	}
}

// A program that is started at any moment gets no descriptor of the library.
func TestProgramsInheritNothing(t *testing.T) {
	if _, err := os.Stat("/proc/self/fd"); err != nil {
		t.Skip("counts descriptors in /proc, which only Linux has")
	}
	done := make(chan struct{})
	var opener sync.WaitGroup
	opener.Go(func() {
		for {
			select {
			case <-done:
				return
			default:
				node := open(t, nil)
				subscribe(t, node, cg.Filter{})
				must(t, node.Kill())
			}
		}
	})
	for range 100 {
		out, err := exec.Command("/bin/sh", "-c", "ls -l /proc/self/fd").CombinedOutput()
		if err != nil || strings.Contains(string(out), "socket:") ||
			strings.Contains(string(out), "[event") {
			t.Errorf("%v\n%s", err, out)
			break
		}
	}
	close(done)
	opener.Wait()
}

func TestSubscribeNeedsNoDescriptor(t *testing.T) {
	node := open(t, nil)
	var limit syscall.Rlimit
	must(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit))
	none := limit
	none.Cur = 3
	must(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &none))
	changes, err := node.Subscribe(cg.Filter{})
	must(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit))
	must(t, err)
	defer changes.Close()
	set(t, node, "key", cg.Int(1))
	collect(t, changes, 1)
}

// Size in bytes of a value that needs more than glibc serves from memory that it keeps.
const size = 40 << 20

// lacksMemory runs the test again in a process where withLittleMemory works. It returns false in
// that process.
func lacksMemory(t *testing.T) bool {
	t.Helper()
	if os.Getenv("MALLOC_ARENA_MAX") != "" {
		return false
	}
	// glibc would serve a large block from address space that it reserves for each thread.
	again := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	again.Env = append(os.Environ(), "MALLOC_ARENA_MAX=1")
	if output, err := again.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	return true
}

// stockRuntime gives the runtime of Go free heap and idle threads, because the runtime ends the
// process if it gets no address space for either. Its heap begins at a random place and grows by
// 64 MiB, so any allocation may be the one that needs more.
func stockRuntime() {
	var locked, ended sync.WaitGroup
	threads := runtime.GOMAXPROCS(0) + 4
	locked.Add(threads)
	ended.Add(threads)
	for range threads {
		go func() {
			defer ended.Done()
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			locked.Done()
			locked.Wait()
		}()
	}
	ended.Wait()
	runtime.KeepAlive(make([]byte, size))
	runtime.GC()
}

// withLittleMemory calls a function while there is no memory for half a value of size.
func withLittleMemory(t *testing.T, call func()) {
	t.Helper()
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	stockRuntime()
	var limit syscall.Rlimit
	must(t, syscall.Getrlimit(syscall.RLIMIT_AS, &limit))
	statm, err := os.ReadFile("/proc/self/statm")
	must(t, err)
	var pages uint64
	_, err = fmt.Sscan(string(statm), &pages)
	must(t, err)
	little := limit
	little.Cur = pages*uint64(os.Getpagesize()) + size/2
	must(t, syscall.Setrlimit(syscall.RLIMIT_AS, &little))
	call()
	must(t, syscall.Setrlimit(syscall.RLIMIT_AS, &limit))
}

func TestLackOfMemoryLosesNoChange(t *testing.T) {
	if lacksMemory(t) {
		return
	}
	node := open(t, cg.Config{"max_value_size": "48MiB"})
	subscription := subscribe(t, node, cg.Filter{Key: "large"})
	set(t, node, "large", cg.Bytes(make([]byte, size)))
	var err error
	withLittleMemory(t, func() { _, err = subscription.Take(patient(t)) })
	fails(t, "take", err, cg.ErrNoResources)
	changes := collect(t, subscription, 1)
	if value := changes[0].Value.(cg.Bytes); len(value) != size {
		t.Errorf("%d bytes", len(value))
	}
}

func TestLackOfMemoryEndsNoComputing(t *testing.T) {
	if lacksMemory(t) {
		return
	}
	node := open(t, cg.Config{"max_value_size": "48MiB"})
	parts, small := on("key"), make(chan bool)
	parts.Part = func(entry cg.Entry) []byte {
		if entry.Value == cg.Int(1) {
			small <- true
			<-small
		}
		return []byte("part")
	}
	set(t, node, "key", cg.Int(1))
	watch := consensus(t, node, parts)
	<-small
	set(t, node, "key", cg.Bytes(make([]byte, size)))
	stacks := make([]byte, 1<<20)
	withLittleMemory(t, func() {
		small <- true
		until(t, "the goroutine pauses", func() bool {
			found := string(stacks[:runtime.Stack(stacks, true)])
			for stack := range strings.SplitSeq(found, "\n\n") {
				if strings.Contains(stack, "go.compute(") {
					return strings.Contains(stack, "time.Sleep(")
				}
			}
			t.Error("the goroutine has ended")
			return true
		})
	})
	entry, err := watch.Wait(patient(t))
	must(t, err)
	if value, is := entry.Value.(cg.Bytes); !is || len(value) != size {
		t.Errorf("agreed on %T", entry.Value)
	}
}
