package clustergossip_test

import (
	"context"
	"errors"
	"net"
	"runtime"
	"slices"
	"strings"
	"testing"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

func isPublished(node *cg.Node, service string) bool {
	entries, _ := node.Get("service:" + service)
	return len(entries) > 0
}

// untilReason waits until the node explains why its endpoint is not published.
func untilReason(t *testing.T, node *cg.Node, service, reason string) {
	t.Helper()
	until(t, "the reason is "+reason, func() bool {
		entry, _, _ := node.GetOwn("cluster:service/" + service)
		text, _ := cg.As[string](entry.Value)
		return strings.Contains(text, reason)
	})
}

func TestServiceIsFoundUntilItsRegistrationIsClosed(t *testing.T) {
	nodes := synced(t, cg.Config{}, cg.Config{})
	server, client := nodes[0], nodes[1].Service("web")
	_, err := client.Pick()
	failsWith(t, err, cg.ErrNotFound, "web")
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer listener.Close()
	address := listener.Addr().String()
	web, err := server.RegisterService("web", "http://"+strings.TrimPrefix(address, "127.0.0.1"),
		cg.Check(func(context.Context) error { return nil }))
	must(t, err)
	until(t, "it is published", func() bool { return isPublished(nodes[1], "web") })
	picked, err := client.Pick()
	must(t, err)
	if all, err := client.Endpoints(); picked != "http://"+address ||
		!slices.Equal(all, []string{picked}) {
		t.Fatal(picked, all, err)
	}
	_, err = server.RegisterService("web", "again")
	failsWith(t, err, cg.ErrInvalidArgument, "already registered")
	must(t, web.Close())
	must(t, web.Close())
	until(t, "it is withdrawn", func() bool { return !isPublished(nodes[1], "web") })
	_, err = server.RegisterService("web", "again")
	must(t, err)
	_, err = server.RegisterService("other", "x", cg.Check(nil))
	failsWith(t, err, cg.ErrInvalidArgument, "check is nil")
}

func TestRegistrationIsDoneAtEachKindOfShutdown(t *testing.T) {
	for _, how := range []string{"context", "Leave", "Close", "Kill"} {
		ctx, cancel := context.WithCancel(patient(t))
		defer cancel()
		node := join(ctx, t)
		web, err := node.RegisterService("web", "127.0.0.1:1", cg.NoProbe())
		must(t, err)
		runtime.GC()
		until(t, "it is published", func() bool { return isPublished(node, "web") })
		select {
		case <-web.Done():
			t.Fatal("done before the shutdown")
		default:
		}
		switch how {
		case "context":
			cancel()
		case "Leave":
			must(t, node.Leave(ctx))
		case "Close":
			must(t, node.Close())
		case "Kill":
			must(t, node.Kill())
		}
		next(t, "Done after "+how, web.Done())
		if isPublished(node, "web") {
			t.Error("still published after", how)
		}
		if how == "context" {
			set(t, node, "in-flight", cg.Int(1))
			late, err := node.RegisterService("late", "x")
			must(t, err)
			next(t, "Done of a late registration", late.Done())
		}
	}
}

func TestCheckFailsByErrorPanicOrGoexit(t *testing.T) {
	node := join(patient(t), t)
	for reason, check := range map[string]func(context.Context) error{
		"no database": func(context.Context) error { return errors.New("no database") },
		"errorString": func(context.Context) error { return errors.New("") },
		"on purpose":  func(context.Context) error { panic("on purpose") },
		"Goexit":      func(context.Context) error { runtime.Goexit(); return nil },
	} {
		web, err := node.RegisterService("web", "x", cg.Check(check))
		must(t, err)
		untilReason(t, node, "web", reason)
		if isPublished(node, "web") {
			t.Error("published despite", reason)
		}
		must(t, web.Close())
	}
}

func TestRegistrationCloseCancelsACheckWithoutWaiting(t *testing.T) {
	checks := make(chan context.Context)
	web, err := join(patient(t), t).RegisterService("web", "x",
		cg.Check(func(ctx context.Context) error {
			checks <- ctx
			<-t.Context().Done()
			return nil
		}))
	must(t, err)
	ctx := next(t, "the check", checks)
	must(t, web.Close())
	if ctx.Err() == nil {
		t.Error("the check is not canceled")
	}
}

func BenchmarkPick(b *testing.B) {
	node := join(b.Context(), b)
	_, err := node.RegisterService("web", "x")
	must(b, err)
	b.Run("Pick", func(b *testing.B) {
		for b.Loop() {
			_, _ = node.Service("web").Pick()
		}
	})
	b.Run("GetOwn", func(b *testing.B) {
		for b.Loop() {
			_, _, _ = node.GetOwn("service:web")
		}
	})
}
