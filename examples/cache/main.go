// Command cache is one member of a sharded cache in front of a web server. README.md explains it.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

func main() {
	address := flag.String("http", "127.0.0.1:0", "address for clients and other members")
	origin := flag.String("origin", "", "URL of the server that has the values")
	patience := flag.Duration("drain", 20*time.Second, "longest time to hand over the copies")
	flag.Parse()
	if flag.NArg() > 0 {
		log.Fatalf("%q is no flag; see -help", flag.Arg(0))
	}
	if parsed, err := url.Parse(*origin); err != nil || parsed.Host == "" {
		log.Fatalf("-origin is %q; give a URL such as http://127.0.0.1:9000", *origin)
	}
	if *patience <= 0 {
		log.Fatalf("-drain is %v; choose a positive time", *patience)
	}
	if err := run(*address, strings.TrimSuffix(*origin, "/"), *patience); err != nil {
		log.Fatal(err)
	}
}

// run is the life of a member: it joins, takes its share of the keys, hands it over, and leaves.
func run(address, origin string, patience time.Duration) error {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // It is ignored under nohup.
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	defer stop()
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	defer listener.Close()
	if listener.Addr().(*net.TCPAddr).IP.IsUnspecified() {
		return fmt.Errorf("-http is %q; name an address that other members can reach", address)
	}
	// With weight 0, nobody sends keys to a member that cannot serve them yet.
	node, err := cg.OpenEnv(cg.Options{
		Weight: cg.Ptr(0),
		Tags:   map[string]string{"role": "cache", "http": listener.Addr().String()},
	})
	if err != nil {
		return err
	}
	defer node.Close()
	if err := node.WaitSynced(ctx); err != nil {
		return err
	}
	changes, err := node.OwnersChanges(role)
	if err != nil {
		return err
	}
	defer changes.Close()

	c := newCache(node, origin)
	server := &http.Server{Handler: c.routes(), ReadHeaderTimeout: requestTimeout}
	ended := make(chan error, 2)
	go func() { ended <- server.Serve(listener) }()
	go func() { ended <- c.follow(changes) }()
	if err := node.Reconfigure(cg.Config{"weight": 1}); err != nil {
		return err
	}
	fmt.Printf("ready: http://%s gossip %s\n", listener.Addr(), node.Address())
	if err := c.balanceUntil(ctx, ended); err != nil {
		return err
	}

	stop() // A second signal ends the program at once.
	drained := c.drain(patience)
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	return errors.Join(drained, server.Shutdown(ctx))
}
