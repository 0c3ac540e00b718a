// Command state publishes this replica's region, and follows the regions of all replicas.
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

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

func onRegion(change cg.Change) {
	region, err := cg.As[string](change.Value)
	if err != nil {
		slog.Warn("ignoring a region", "member", change.Member, "error", err)
		return
	}
	fmt.Println(change.Member, "runs in", region)
}

func run(ctx context.Context, region string) error {
	node, err := cg.Join(ctx, "default")
	if err != nil {
		return err
	}
	defer node.Close()

	// The entry disappears when this process does.
	if _, err := node.Set("region", cg.Text(region)); err != nil {
		return err
	}
	view, err := node.View("region", cg.ViewHandlers{
		Added:   onRegion,
		Changed: onRegion,
		Removed: func(change cg.Change) { fmt.Println(change.Member, "is gone") },
	})
	if err != nil {
		return err
	}
	defer view.Close()
	<-ctx.Done() // Your application runs here.
	return nil
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: state REGION")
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
}
