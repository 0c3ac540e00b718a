// Command state publishes this replica's URL, and follows the URLs of all replicas.
package main

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

func onEndpoint(change cg.Change) {
	url, err := cg.As[string](change.Value)
	if err != nil {
		slog.Warn("ignoring a URL", "member", change.Member, "error", err)
		return
	}
	fmt.Println(change.Member, "serves orders at", url)
}

func run(ctx context.Context, url string) error {
	node, err := cg.OpenEnv()
	if err != nil {
		return err
	}
	defer node.Close()
	if err := node.LogTo(context.Background(), slog.Default()); err != nil {
		return err
	}

	// The entry disappears when this process does.
	if _, err := node.Set("service:orders", cg.Text(url)); err != nil {
		return err
	}
	view, err := node.View("service:orders", cg.ViewHandlers{
		Added:   onEndpoint,
		Changed: onEndpoint,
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
		log.Fatal("usage: state URL")
	}
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // It is ignored under nohup.
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	defer stop()
	if err := run(ctx, os.Args[1]); err != nil {
		log.Fatal(err)
	}
}
