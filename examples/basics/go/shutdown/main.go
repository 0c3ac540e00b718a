// Command shutdown saves orders to a file, and finishes the accepted orders before it exits.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

func save(file *os.File, request cg.Change) (cg.Value, error) {
	order, err := cg.As[string](request.Value)
	if err != nil {
		return nil, err
	}
	fmt.Println("saving", order)
	time.Sleep(200 * time.Millisecond) // Simulates slow work.
	if _, err := fmt.Fprintln(file, order); err != nil {
		return nil, err
	}
	return cg.Text("saved"), nil
}

func run(ctx context.Context, path string) error {
	file, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer file.Close()

	// The node closes first, because it waits for the handler, which still needs the file.
	node, err := cg.Join(ctx, "default")
	if err != nil {
		return err
	}
	defer node.Close()

	// Without the signal's context, the handler finishes its backlog while the node closes.
	handler := func(request cg.Change) (cg.Value, error) { return save(file, request) }
	if err := node.OnRequest(context.Background(), "orders", handler); err != nil {
		return err
	}
	fmt.Println("ready")
	<-ctx.Done() // Your application runs here.
	return nil
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: shutdown FILE")
	}
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // It is ignored under nohup.
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	defer stop()
	if err := run(ctx, os.Args[1]); err != nil && !errors.Is(err, context.Canceled) {
		log.Fatal(err)
	}
	fmt.Println("stopped")
}
