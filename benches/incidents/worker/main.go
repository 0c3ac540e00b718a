// One process of the incident benchmark: worker SYSTEM ROLE NAME SERVER...
//
// Every process broadcasts and receives messages. A "worker" also answers requests and campaigns
// for leadership, and a "caller" sends requests. It prints one line per event; see ../history.py.
// It reads the size of its messages from standard input, where 0 ends the traffic.
package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"log"
	"os"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// The time between two messages of a process, and between two requests.
	interval = 200 * time.Millisecond
	// The defaults of Cluster Gossip, which all systems get.
	requestTimeout = 5 * time.Second
	lease          = 3 * time.Second
	// The pause after an error, and between attempts to take a lock.
	retryPause = 100 * time.Millisecond
	// How often the leader reports that it is working.
	workInterval = 50 * time.Millisecond
)

type system interface {
	// subscribe returns once the subscription is in effect.
	subscribe(handler func([]byte))
	// publish returns once the message precedes later messages. An error causes a retry.
	publish(id string, message []byte) error
	// campaign works whenever this process leads. It resigns when the context ends.
	campaign(ctx context.Context)
	close()
}

type requester interface {
	// serve answers requests until the context ends, or until close.
	serve(ctx context.Context)
	request(ctx context.Context, id string) error
}

func main() {
	role := os.Args[2]
	name := os.Args[3]
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	open := map[string]func(string, []string) system{
		"gossip": openGossip, "redis": openRedis, "nats": openNATS, "etcd": openEtcd,
	}
	client := open[os.Args[1]](name, os.Args[4:])
	defer client.close()
	if role != "seed" {
		run(ctx, client, role, name)
	}
	<-ctx.Done()
}

func run(ctx context.Context, client system, role, name string) {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	requests, hasRequests := client.(requester)
	if role == "worker" {
		tasks.Go(func() { client.campaign(ctx) })
		if hasRequests {
			tasks.Go(func() { requests.serve(ctx) })
		}
	}
	client.subscribe(func(message []byte) {
		id, _, _ := bytes.Cut(message, []byte(" "))
		report("received", string(id))
	})
	report("ready", "-")
	var size atomic.Int64
	size.Store(readSize())
	go func() {
		for size.Load() > 0 {
			size.Store(readSize())
		}
	}()
	if role == "caller" && hasRequests {
		tasks.Go(func() { call(ctx, requests, &size) })
	}
	due := time.Now()
	for number := 0; size.Load() > 0 && ctx.Err() == nil; number++ {
		send(client, fmt.Sprint(name, "/", number), size.Load())
		// A sender that was blocked catches up, so all systems carry the same messages.
		due = due.Add(interval)
		sleep(ctx, time.Until(due))
	}
	report("finished", "-")
}

func send(client system, id string, size int64) {
	// Random bytes, so that compression gives no advantage.
	padding := make([]byte, size)
	must(rand.Read(padding))
	report("sending", id)
	retry(func() error { return client.publish(id, append([]byte(id+" "), padding...)) })
	report("sent", id)
}

func call(ctx context.Context, client requester, size *atomic.Int64) {
	for number := 0; size.Load() > 0 && sleep(ctx, interval); number++ {
		id := fmt.Sprint(number)
		report("asking", id)
		go func() {
			limited, cancel := context.WithTimeout(ctx, requestTimeout)
			defer cancel()
			if err := client.request(limited, id); err != nil {
				log.Print("request ", id, ": ", err)
			} else {
				report("answered", id)
			}
		}()
	}
}

// work is the leader's job. Each report names the start of its term, so that a late report does not
// look like a period without a leader.
func work(ctx context.Context) {
	start := fmt.Sprint(now())
	for isLeader := true; isLeader; {
		isLeader = sleep(ctx, workInterval)
		report("leading", start)
	}
}

// holdLock campaigns with a lock that expires. acquire takes or renews the lock.
func holdLock(ctx context.Context, acquire func(context.Context) bool) {
	var expiry *time.Timer
	for pause := time.Duration(0); sleep(ctx, pause); {
		end := time.Now().Add(lease)
		limited, cancel := context.WithTimeout(context.Background(), lease/3)
		isHeld := acquire(limited)
		cancel()
		pause = lease / 3
		switch {
		case !isHeld:
			pause = retryPause
		case expiry != nil && expiry.Stop():
			expiry.Reset(time.Until(end))
		default:
			term, endTerm := context.WithCancel(ctx)
			expiry = time.AfterFunc(time.Until(end), endTerm)
			go work(term)
		}
	}
}

func readSize() (size int64) {
	must(fmt.Scanln(&size))
	return size
}

// now reads the clock that all processes of the machine share.
func now() int64 {
	var clock unix.Timespec
	check(unix.ClockGettime(unix.CLOCK_MONOTONIC, &clock))
	return clock.Nano()
}

func report(event, id string) { fmt.Println(now(), event, id) }

// sleep returns false if the context has ended.
func sleep(ctx context.Context, duration time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(duration):
	}
	return ctx.Err() == nil
}

func retry(attempt func() error) {
	for err := attempt(); err != nil; err = attempt() {
		log.Print(err)
		time.Sleep(retryPause)
	}
}

func withPort(hosts []string, port string) (addresses []string) {
	for _, host := range hosts {
		addresses = append(addresses, host+":"+port)
	}
	return addresses
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
