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

func settingsAndValues(ctx context.Context, a *cg.Node) {
	ok(a.Reconfigure(cg.Config{"weight": 3, "name": "first"}))
	ok(a.WaitAnnounced(ctx))
	is(must(a.Setting("weight")) == "3")
	ok(a.ResetSetting("weight"))
	is(must(a.Setting("weight")) == "1")

	is(must(a.ShareDefault("rate", cg.Int(10))) > 0 && must(a.ShareDefault("rate", cg.Int(20))) == 0)
	ok(a.WaitSaved(ctx))
	is(must(cg.SharedValue(a, "rate", 1)) == 10 && must(cg.SharedValue(a, "rate", "text")) == "text")
	must(a.Set("load", cg.Float(0.5)))
	is(must(a.Merged("load", cg.MergeSumReal)) == cg.Float(0.5))
}

func messages(ctx context.Context, a, b *cg.Node) {
	news := must(b.Listen("news", cg.ListenOptions{Replies: true}))
	defer news.Close()
	go b.OnRequest(ctx, "double", func(request cg.Change) (cg.Value, error) {
		if number, isInt := request.Value.(cg.Int); isInt {
			return number * 2, nil
		}
		return nil, errors.New("not a number")
	})
	ok(b.WaitListening(ctx))
	for len(must(a.Listeners("double"))) == 0 {
		ok(ctx.Err())
		time.Sleep(10 * time.Millisecond)
	}

	ok(a.WaitSendRoom(ctx, 100))
	is(must(b.Send(cg.ToAll().NoSelf(), "news", cg.Text("own"))) == 0)
	is(must(a.Send(cg.ToMember("b"), "news", cg.Text("hello"))) == 1)
	ok(a.WaitSent(ctx))
	message := must(news.Take(ctx))[0]
	is(message.Member == "a" && message.Key == "news" && message.Value == cg.Text("hello"))

	is(must(a.Request(ctx, cg.ToAny(), "double", cg.Int(21))).Value == cg.Int(42))
	is(errors.Is(failure(a.Request(ctx, cg.ToAny(), "double", cg.Text("x"))), cg.ErrRequestFailed))
	go func() {
		ok(b.Reply(must(news.Take(ctx))[0], cg.Bool(true)))
		ok(b.ReplyError(must(news.Take(ctx))[0], "refused"))
	}()
	reply := must(a.RequestAll(ctx, cg.ToAll(), "news", cg.Int(1)))[0]
	is(reply.Member == "b" && reply.Status == cg.ReplyOK && reply.Value == cg.Bool(true))
	reply = must(a.RequestAll(ctx, cg.ToAll(), "news", cg.Int(2)))[0]
	is(reply.Status == cg.ReplyFailed && reply.Reason == "refused")
}

func leaderJobs(ctx context.Context, a *cg.Node) {
	options := cg.JobOptions{Quorum: cg.QuorumAuto, Lease: time.Second}
	is(must(a.RunIfElected(ctx, "once", options, func(_ context.Context, lead *cg.Lead) error {
		lead.ReportProgress()
		return nil
	})))

	// The watchdog ends the first term, and the work of the second term fails.
	terms, failed := 0, errors.New("disk full")
	options.Lease, options.Watchdog = 0, time.Second
	err := a.RunAsLeader(ctx, "stuck", options, func(term context.Context, _ *cg.Lead) error {
		if terms++; terms > 1 {
			return failed
		}
		<-term.Done()
		return nil
	})
	is(errors.Is(err, failed) && terms > 1)
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	ok(os.WriteFile("app.txt", []byte("gossip: {id: a, bind: '127.0.0.1:0', shared_file: go.db}"), 0o600))
	a := must(cg.Open(cg.Load{Path: "app.txt", Section: "gossip", Format: "yaml"}))
	b := must(cg.Open(cg.Config{"id": "b", "bind": "127.0.0.1:0", "seeds": a.Address()}))
	ok(errors.Join(b.WaitSynced(ctx), a.WaitForMembers(ctx, 2)))
	settingsAndValues(ctx, a)
	messages(ctx, a, b)
	leaderJobs(ctx, a)
	ok(errors.Join(a.Close(), b.Close()))
}
