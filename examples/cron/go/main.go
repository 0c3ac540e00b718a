// Command cron appends a report to a file every second, on only one replica. See ../README.md.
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

const interval = time.Second

func report(node *cg.Node, path string, term uint64) error {
	if paused, err := cg.SharedValue(node, "reports/paused", false); paused || err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(file, "report in term", term)
	return errors.Join(err, file.Close())
}

func schedule(ctx context.Context, node *cg.Node, lead *cg.Lead, path string) error {
	for {
		// Follows the wall clock, so that a new leader keeps the schedule.
		due := time.Now().Truncate(interval).Add(interval)
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(time.Until(due)):
		}
		// After a pause of the process, the timer can fire before the context is done.
		if lead.Left() == 0 {
			return nil
		}
		if err := report(node, path, lead.Term()); err != nil {
			return err
		}
	}
}

func run(ctx context.Context, path string) error {
	node, err := cg.OpenEnv()
	if err != nil {
		return err
	}
	defer node.Close()
	if err := node.LogTo(context.Background(), slog.Default()); err != nil {
		return err
	}
	return node.RunAsLeader(ctx, "reports", cg.JobOptions{Retry: true},
		func(ctx context.Context, lead *cg.Lead) error { return schedule(ctx, node, lead, path) })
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
	if err := run(ctx, os.Args[1]); err != nil && !errors.Is(err, context.Canceled) {
		log.Fatal(err)
	}
}
