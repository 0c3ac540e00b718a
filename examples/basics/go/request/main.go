// Command request answers requests, and sends a request to any one replica.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

func square(request cg.Change) (cg.Value, error) {
	number, err := cg.As[int32](request.Value)
	if err != nil {
		return nil, err // An error or a panic fails this request, and the caller gets its text.
	}
	return cg.Int(number) * cg.Int(number), nil
}

func ask(ctx context.Context, node *cg.Node) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	reply, err := node.Request(ctx, cg.ToAny(), "square", cg.Int(7))
	if err != nil {
		slog.Warn("the request failed", "error", err)
		return
	}
	fmt.Println(reply.Member, "replied", reply.Value)
}

func run(ctx context.Context) error {
	node, err := cg.Join(ctx, "default")
	if err != nil {
		return err
	}
	defer node.Close()

	// Without the signal's context, the handler finishes its backlog while the node closes.
	if err := node.OnRequest(context.Background(), "square", square); err != nil {
		return err
	}
	ask(ctx, node)
	<-ctx.Done() // Your application runs here.
	return nil
}

func main() {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // It is ignored under nohup.
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	defer stop()
	if err := run(ctx); err != nil && !errors.Is(err, context.Canceled) {
		log.Fatal(err)
	}
}
