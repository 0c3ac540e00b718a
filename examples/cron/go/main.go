// Command cron appends a report to a file every second, on only one replica. See ../README.md.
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

func report(path string, run cg.Run) error {
	file, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(file, "report from", run.Since.Unix(), "to", run.Slot.Unix(),
		"in term", run.Term)
	return errors.Join(err, file.Close())
}

func serve(ctx context.Context, path string) error {
	node, err := cg.Join(ctx, "default")
	if err != nil {
		return err
	}
	defer node.Close() // Waits for a running report.
	_, err = node.Schedule("reports", time.Second, func(_ context.Context, run cg.Run) error {
		return report(path, run)
	})
	if err == nil {
		<-ctx.Done()
	}
	return err
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: cron FILE")
	}
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // It is ignored under nohup.
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	defer stop()
	if err := serve(ctx, os.Args[1]); err != nil && !errors.Is(err, context.Canceled) {
		log.Fatal(err)
	}
}
