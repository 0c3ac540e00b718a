// Command flags reads a feature flag, and reacts when it changes.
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

func showFlag(node *cg.Node) {
	// A local read. It returns the default if the flag is missing.
	isOn, err := cg.SharedValue(node, "flags/checkout", false)
	switch {
	case err != nil:
		slog.Warn("cannot read the flag", "error", err)
	case isOn:
		fmt.Println("checkout is on")
	default:
		fmt.Println("checkout is off")
	}
}

func run(ctx context.Context) error {
	node, err := cg.Join(ctx, "default")
	if err != nil {
		return err
	}
	defer node.Close()

	// A default never overwrites an operator's change.
	if _, err := node.ShareDefault("flags/checkout", cg.Bool(false)); err != nil {
		return err
	}
	show := func(cg.Change) { showFlag(node) }
	handlers := cg.ViewHandlers{Added: show, Changed: show, Removed: show}
	view, err := node.ViewShared("flags/", handlers)
	if err != nil {
		return err
	}
	defer view.Close()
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
