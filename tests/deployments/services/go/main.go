// The Go replica of test_services.py. Files in the current directory stand for a database.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// hang stands for a deadlock on a mutex that all of the application needs.
func hang() {
	for exists("hang-2") {
		time.Sleep(50 * time.Millisecond)
	}
}

func pingDatabase(context.Context) error {
	if hang(); exists("down") {
		return errors.New("the database is down")
	}
	return nil
}

func record(event string, run cg.Run) {
	file := must(os.OpenFile("runs", os.O_APPEND|os.O_WRONLY, 0))
	defer file.Close()
	fmt.Fprintln(file, event, run.Slot.UnixMilli(), run.Term, 2, os.Getpid())
}

func report(ctx context.Context, run cg.Run) error {
	if err := errors.Join(pingDatabase(ctx), ctx.Err()); err != nil {
		return err
	}
	record("start", run)
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(must(time.ParseDuration(string(must(os.ReadFile("seconds"))) + "s"))):
		record("end", run)
		return nil
	}
}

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
	web := must(node.RegisterService("web", "http://:8000", cg.Check(pingDatabase)))
	must(node.Schedule("report", os.Getenv("SCHEDULE"), report, cg.Timeout(30*time.Second)))
	http.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		hang()
		fmt.Fprint(w, must(cg.SharedValue(node, "checkout", true)))
	})
	server := &http.Server{Addr: ":8000"}
	go server.ListenAndServe()
	<-web.Done()
	server.Shutdown(context.Background())
}
