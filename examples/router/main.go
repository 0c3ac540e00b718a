// Command router is a reverse proxy that routes requests to workers by load, zone and session.
package main

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"os"
	"os/signal"
	"syscall"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
	"github.com/cluster-gossip/cluster-gossip/bindings/go/gossiphttp"
)

const (
	bodyMax      = 1 << 20
	shutdownTime = 20 * time.Second
)

func main() {
	address := flag.String("http", "127.0.0.1:8000", "the address to listen on")
	flag.Parse()
	if err := run(*address); err != nil {
		log.Fatal(err)
	}
}

func run(address string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	node, err := cg.Join(ctx, "inference")
	if err != nil {
		return err
	}
	defer node.Close()
	zone, err := node.Setting("zone")
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	proxy := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host, r.Out.Host = "http", "model", ""
		},
		Transport: router{node, zone, &gossiphttp.Transport{Node: node}},
	}
	server := &http.Server{Handler: buffered(proxy), ReadHeaderTimeout: 10 * time.Second}
	go server.Serve(listener)
	fmt.Printf("listening on http://%s\n", listener.Addr())
	<-ctx.Done()
	grace, cancel := context.WithTimeout(context.Background(), shutdownTime)
	defer cancel()
	return server.Shutdown(grace)
}

// buffered keeps each request's body in memory, so that the router can make several attempts.
func buffered(next http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, bodyMax))
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		r.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(body)), nil }
		r.ContentLength, r.TransferEncoding = int64(len(body)), nil
		next.ServeHTTP(w, r)
	}
}
