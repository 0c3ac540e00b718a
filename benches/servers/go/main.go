// A member for ../run.py: member WAY ID SIZE ADDRESS
//
// ../README.md describes the arguments and the commands.
package main

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	writerID  = "m0"
	prefix    = "bench."
	valueKey  = prefix + "value"
	streamKey = prefix + "stream"
)

// system is one way to get values from a writer to its readers. A failure ends the process.
type system interface {
	address() string
	// join returns when the member can reach the members at these addresses.
	join(addresses []string)
	// listen passes each later value to the handler.
	listen(handler func(value []byte))
	// set sends a value at once.
	set(key string, value []byte)
}

// store is a system that also keeps values and takes bursts.
type store interface {
	get(key string) []byte
	// setLater and appendLater may hold a value back until flush.
	setLater(key string, value []byte)
	appendLater(value []byte)
	// submit sends the values that are held back. flush also waits for the server.
	submit()
	flush()
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](result T, err error) T {
	check(err)
	return result
}

// now is the wall clock, because Go's monotonic one counts from the start of each process.
func now() int64 { return time.Now().UnixNano() }

type member struct {
	id     string
	system system
	size   int
	random *rand.ChaCha8
	mutex  sync.Mutex
	// Number and time of each value that has arrived.
	arrivals []int64
	// Once there is a plan, it records the arrivals instead.
	plan *plan
}

// value is random behind its number, so that compression gains nothing.
func (m *member) value(number int) []byte {
	value := make([]byte, m.size)
	must(m.random.Read(value))
	binary.LittleEndian.PutUint64(value, uint64(number))
	return value
}

func (m *member) handle(value []byte) {
	arrival := now()
	if len(value) != m.size {
		log.Fatalf("a value has %d bytes instead of %d", len(value), m.size)
	}
	m.mutex.Lock()
	defer m.mutex.Unlock()
	number := int64(binary.LittleEndian.Uint64(value))
	if m.plan != nil {
		m.plan.arrive(int(number), arrival)
	} else {
		m.arrivals = append(m.arrivals, number, arrival)
	}
}

func (m *member) write(first, count int, gap time.Duration) (times []int64) {
	for number := first; number < first+count; number++ {
		value := m.value(number)
		times = append(times, now())
		m.system.set(valueKey, value)
		time.Sleep(gap)
	}
	return times
}

func (m *member) burst(isStream bool, count int) (start int64) {
	store := m.system.(store)
	start = now()
	for number := range count {
		if isStream {
			store.appendLater(m.value(number))
		} else {
			store.setLater(prefix+strconv.Itoa(number), m.value(number))
		}
	}
	store.flush()
	return start
}

func (m *member) read(count int) (nanoseconds int64) {
	store := m.system.(store)
	start := time.Now()
	for range count {
		if size := len(store.get(valueKey)); size != m.size {
			log.Fatalf("a read has %d bytes instead of %d", size, m.size)
		}
	}
	return time.Since(start).Nanoseconds()
}

func (m *member) answer(command string, arguments []string) []int64 {
	number := func(index int) int { return must(strconv.Atoi(arguments[index])) }
	switch command {
	case "join":
		m.system.join(arguments)
	case "listen":
		m.system.listen(m.handle)
	case "write":
		return m.write(number(0), number(1), time.Duration(number(2))*time.Microsecond)
	case "plan":
		m.mutex.Lock()
		defer m.mutex.Unlock()
		m.plan = newPlan(number(0), number(1), number(2), number(3), number(4))
	case "steady":
		return []int64{m.steady(int64(number(0)), int64(number(1)))}
	case "missing":
		m.mutex.Lock()
		defer m.mutex.Unlock()
		return []int64{int64(m.plan.missing)}
	case "times":
		m.mutex.Lock()
		defer m.mutex.Unlock()
		return m.plan.sample(number(0), number(1))
	case "keys", "appends":
		return []int64{m.burst(command == "appends", number(0))}
	case "serve":
		m.system.(messenger).serve(m.handle)
	case "send":
		return m.send(number(0), number(1), time.Duration(number(2))*time.Microsecond)
	case "messages":
		return m.send(0, number(0), 0)
	case "requests":
		return m.requests(number(0))
	case "read":
		return []int64{m.read(number(0))}
	case "count":
		m.mutex.Lock()
		defer m.mutex.Unlock()
		return []int64{int64(len(m.arrivals) / 2)}
	case "arrivals":
		m.mutex.Lock()
		defer m.mutex.Unlock()
		arrivals := m.arrivals
		m.arrivals = nil
		return arrivals
	default:
		log.Fatalf("there is no command %q", command)
	}
	return nil
}

// clientTLS trusts the server's certificate in the file BENCH_CERTIFICATE. It is nil without one.
func clientTLS() *tls.Config {
	file := os.Getenv("BENCH_CERTIFICATE")
	if file == "" {
		return nil
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(must(os.ReadFile(file)))
	return &tls.Config{RootCAs: roots}
}

func open(way, id, address string) system {
	switch way {
	case "callback", "channel":
		return openGossip(id, address, way == "channel")
	case "redis":
		return openRedis(address)
	case "nats":
		return openNATS(address, id == writerID)
	case "bare":
		return openBare()
	}
	log.Fatalf("there is no way %q", way)
	return nil
}

func main() {
	if len(os.Args) != 5 {
		log.Fatal("usage: member WAY ID SIZE ADDRESS")
	}
	log.SetFlags(0)
	log.SetPrefix(os.Args[2] + ": ")
	m := &member{
		id:     os.Args[2],
		system: open(os.Args[1], os.Args[2], os.Args[4]),
		size:   must(strconv.Atoi(os.Args[3])),
		random: rand.NewChaCha8([32]byte{}),
	}
	fmt.Println(m.system.address())
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		words := strings.Fields(input.Text())
		var line []byte
		for _, number := range m.answer(words[0], words[1:]) {
			line = append(strconv.AppendInt(line, number, 10), ' ')
		}
		must(os.Stdout.Write(append(line, '\n')))
	}
}
