// The Go server of test_deploys.py. It logs the ID of each POST, and answers with its name.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	node := must(cg.Join(ctx, "shop"))
	defer node.Close()
	web := must(node.RegisterService("web", "http://:8000"))
	posts := must(os.OpenFile("posts", os.O_APPEND|os.O_WRONLY|os.O_CREATE, 0o600))
	http.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		if call := must(io.ReadAll(r.Body)); len(call) > 0 {
			fmt.Fprintln(posts, string(call), os.Getenv("NAME"))
		}
		time.Sleep(20 * time.Millisecond)
		fmt.Fprint(w, os.Getenv("NAME"))
	})
	server := &http.Server{Addr: ":8000"}
	go server.ListenAndServe()
	<-web.Done()
	server.Shutdown(context.Background())
}
