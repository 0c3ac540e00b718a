// Command heartbeat publishes this member's number of actors, and prints the numbers of all
// members.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

func printStats(node *cg.Node) error {
	heartbeats, err := node.Heartbeats()
	if err != nil {
		return err
	}
	var stats []string
	for member, actorCount := range heartbeats {
		for kind, count := range actorCount {
			stats = append(stats, fmt.Sprintf("(%s, %s, %d)", member, kind, count))
		}
	}
	slices.Sort(stats)
	fmt.Println(strings.Join(stats, " "))
	return nil
}

func run(ctx context.Context, kind string, count int64) error {
	node, err := cg.Join(ctx, "default")
	if err != nil {
		return err
	}
	defer node.Close()
	if err := node.SetStatistic(kind, count); err != nil {
		return err
	}
	for {
		if err := printStats(node); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(time.Second):
		}
	}
}

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: heartbeat KIND COUNT")
	}
	count, err := strconv.ParseInt(os.Args[2], 10, 64)
	if err != nil {
		log.Fatalf("COUNT must be an integer, got %q", os.Args[2])
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1], count); err != nil {
		log.Fatal(err)
	}
}
