// A program written against what this release has added to the Go package. Never edit.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

func failIf(isWrong bool, why any) {
	if _, _, line, _ := runtime.Caller(2); isWrong {
		fmt.Printf("error: main.go:%d: %v\n", line, why)
		os.Exit(1)
	}
}

func is(truth bool)                       { failIf(!truth, "not true") }
func ok(err error)                        { failIf(err != nil, err) }
func must[T any](value T, err error) T    { failIf(err != nil, err); return value }
func failure[T any](_ T, err error) error { return err }

func messages(ctx context.Context, a, b *cg.Node) {
	ok(b.OnRequest(ctx, "divide", cg.RecoverPanics(func(request cg.Change) (cg.Value, error) {
		return 12 / request.Value.(cg.Int), nil
	})))
	news := must(b.Listen("news", cg.ListenOptions{}))
	defer news.Close()
	ok(b.WaitListening(ctx))
	for must(a.Send(cg.ToKey("user-7"), "news", cg.Text("keyed"))) == 0 {
		ok(ctx.Err())
		time.Sleep(10 * time.Millisecond)
	}
	is(must(news.Take(ctx))[0].Value == cg.Text("keyed"))
	is(must(a.ListenersWithGrace("news"))[0] == "b")
	is(must(b.Send(cg.ToKey("user-7").NoSelf(), "news", cg.Text("own"))) == 0)
	is(must(a.Send(cg.ToMemberWithGrace("b"), "news", cg.Text("named"))) == 1)
	ok(a.WaitDelivered(ctx))
	is(must(news.Take(ctx))[0].Value == cg.Text("named"))

	is(errors.Is(failure(a.Request(ctx, cg.ToKey("k"), "divide", cg.Int(0))), cg.ErrRequestFailed))
	reply := must(a.Request(ctx, cg.ToKey("k"), "divide", cg.Int(4)))
	is(reply.Value == cg.Int(3) && cg.HasValue(reply.Value) && !cg.HasValue(cg.Bytes{}))
}

func retriedJob(ctx context.Context, a *cg.Node) {
	job, stop := context.WithCancel(ctx)
	defer stop()
	terms, failed := 0, errors.New("disk full")
	options := cg.JobOptions{Retry: true}
	err := a.RunAsLeader(job, "cron", options, func(context.Context, *cg.Lead) error {
		if terms++; terms == 1 {
			return failed
		}
		stop()
		return nil
	})
	is(!errors.Is(err, failed) && terms == 2)
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	options := cg.Options{Bind: "127.0.0.1:0", Secret: "0123456789abcdef0123456789abcdef"}
	options.MessageGrace = 90 * time.Second
	a := must(cg.Open(options))
	options.ID, options.Seeds = "b", []string{a.Address()}
	b := must(cg.Open(options))
	ok(errors.Join(b.WaitSynced(ctx), a.WaitForMembers(ctx, 2)))
	is(must(a.Setting("message_grace")) == "90s" && must(a.Setting("seal")) == "require")
	messages(ctx, a, b)
	retriedJob(ctx, a)
	ok(errors.Join(a.Close(), b.Close()))
}
