// Command messages sends a message to all replicas, and prints the messages that arrive.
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

func printNews(news *cg.Subscription) {
	defer news.Close()
	// Without the signal's context, the loop finishes its backlog while the node closes.
	for message, err := range news.All(context.Background()) {
		if err != nil {
			slog.Info("the listener has stopped", "cause", err)
			return
		}
		if message.Gap {
			fmt.Println("some messages were lost")
		} else if text, err := cg.As[string](message.Value); err != nil {
			slog.Warn("ignoring a message", "member", message.Member, "error", err)
		} else {
			fmt.Println(message.Member, "says", text)
		}
	}
}

func run(ctx context.Context, text string) error {
	node, err := cg.Join(ctx, "default")
	if err != nil {
		return err
	}
	defer node.Close()

	news, err := node.Listen("news", cg.ListenOptions{})
	if err != nil {
		return err
	}
	go printNews(news)
	if _, err := node.Send(cg.ToAll(), "news", cg.Text(text)); err != nil {
		return err
	}
	<-ctx.Done() // Your application runs here.
	return nil
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: messages TEXT")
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
