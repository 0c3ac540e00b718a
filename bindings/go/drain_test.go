package clustergossip_test

// A leaving node finishes the messages that it has received, and never waits in vain.

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

const backlog = 100

// drainingPair returns a worker for which waiting in vain outlasts the tests' patience.
func drainingPair(t *testing.T) (client, worker *cg.Node) {
	client, worker = pair(t)
	must(t, worker.Reconfigure(cg.Config{"leave_timeout": "10m"}))
	t.Cleanup(func() { worker.Kill() })
	return client, worker
}

func sendBacklog(t *testing.T, node *cg.Node) {
	for number := range backlog {
		sendTo(t, node, cg.ToAll(), cg.Int(number), 1)
	}
	must(t, node.WaitSent(patient(t)))
}

func TestLoopFinishesItsBacklogAndCanUseTheNode(t *testing.T) {
	client, worker := drainingPair(t)
	done, err := client.Listen("done", cg.ListenOptions{})
	must(t, err)
	defer done.Close()
	until(t, "the worker knows the client", func() bool {
		ids, _ := worker.Listeners("done")
		return len(ids) == 1
	})
	jobs := listen(t, client, worker, cg.ListenOptions{})
	sendBacklog(t, client)
	started, failures := make(chan bool, backlog), make(chan error, backlog)
	go func() {
		for job, err := range jobs.All(context.Background()) {
			if err != nil {
				return
			}
			started <- true
			for listens(client, worker) {
				time.Sleep(time.Millisecond)
			}
			_, err = worker.Send(cg.ToAll(), "done", job.Value)
			failures <- err
		}
	}()
	<-started
	must(t, worker.Leave(patient(t)))
	for range backlog {
		must(t, <-failures)
	}
	collect(t, done, backlog)
}

func TestLeaveDoesNotWaitForALoopThatCannotContinue(t *testing.T) {
	for name, read := range map[string]func(jobs *cg.Subscription, leave func()){
		"unread": func(_ *cg.Subscription, leave func()) { leave() },
		"take": func(jobs *cg.Subscription, leave func()) {
			jobs.Take(context.Background())
			leave()
		},
		"break": func(jobs *cg.Subscription, leave func()) {
			exited := make(chan bool)
			go func() {
				for range jobs.All(context.Background()) {
					break
				}
				close(exited)
			}()
			<-exited
			leave()
		},
		"inside": func(jobs *cg.Subscription, leave func()) {
			for range jobs.All(context.Background()) {
				leave()
				break
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			client, worker := drainingPair(t)
			jobs := listen(t, client, worker, cg.ListenOptions{})
			sendBacklog(t, client)
			read(jobs, func() { must(t, worker.Leave(patient(t))) })
		})
	}
}

func TestOwnRequestCompletesDuringClose(t *testing.T) {
	client, worker := drainingPair(t)
	requests := listen(t, worker, client, cg.ListenOptions{Replies: true})
	outcome := make(chan error)
	go func() {
		_, err := worker.Request(patient(t), cg.ToAny(), "t", cg.Text("lookup"))
		outcome <- err
	}()
	request := collect(t, requests, 1)[0]
	// The listener only shows when the worker has started to leave.
	_, err := worker.Listen("marker", cg.ListenOptions{})
	must(t, err)
	markers := func() int {
		ids, _ := client.Listeners("marker")
		return len(ids)
	}
	until(t, "the marker is known", func() bool { return markers() == 1 })
	go worker.Close()
	until(t, "the worker is leaving", func() bool { return markers() == 0 })
	must(t, errors.Join(client.Reply(request, nil), <-outcome))
}

func TestCanceledHandlerRefusesItsWaitingRequests(t *testing.T) {
	client, worker := drainingPair(t)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	started, mayReturn, outcomes := make(chan bool, 48), make(chan bool), make(chan error, 48)
	must(t, worker.OnRequest(ctx, "t", func(cg.Change) (cg.Value, error) {
		started <- true
		<-mayReturn
		return nil, nil
	}))
	until(t, "the handler is known", func() bool { return listens(client, worker) })
	for range 48 {
		go func() {
			_, err := client.Request(patient(t), cg.ToAny(), "t", cg.Text("job"))
			outcomes <- err
		}()
	}
	<-started
	cancel()
	for range 47 {
		fails(t, "a waiting request", <-outcomes, cg.ErrNotFound)
	}
	close(mayReturn)
	must(t, <-outcomes)
}

func TestUnfinishedWorkIsReportedOnce(t *testing.T) {
	const variable = "CLUSTER_GOSSIP_TEST_LOGGER"
	if logger, isChild := os.LookupEnv(variable); isChild {
		closeWithUnfinishedWork(t, logger != "")
		return
	}
	for _, logger := range []string{"", "slog"} {
		child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), variable+"="+logger)
		output, err := child.CombinedOutput()
		must(t, err)
		for _, warning := range []string{"100 received messages", "did not stop within leave_timeout"} {
			if strings.Count(string(output), warning) != 1 {
				t.Errorf("logger %q: expected %q once in:\n%s", logger, warning, output)
			}
		}
	}
}

func closeWithUnfinishedWork(t *testing.T, logs bool) {
	node := open(t, cg.Config{"leave_timeout": "100ms"})
	if logs {
		must(t, node.LogTo(context.Background(), slog.Default()))
	}
	stalled := make(chan bool)
	stall := func() {
		stalled <- true
		select {}
	}
	options := cg.JobOptions{Quorum: cg.QuorumNone}
	go node.RunAsLeader(context.Background(), "cron", options, func(context.Context, *cg.Lead) error {
		stall()
		return nil
	})
	jobs := listen(t, node, node, cg.ListenOptions{})
	sendBacklog(t, node)
	go func() {
		for range jobs.All(context.Background()) {
			stall()
		}
	}()
	<-stalled
	<-stalled
	must(t, node.Close())
}

func TestRunningHandlerCanWriteBeyondLeaveTimeout(t *testing.T) {
	client, worker := pair(t)
	must(t, worker.WaitSynced(patient(t)))
	started, result := make(chan bool, 1), make(chan error, 1)
	must(t, worker.OnRequest(context.Background(), "t", func(cg.Change) (cg.Value, error) {
		started <- true
		time.Sleep(1500 * time.Millisecond)
		_, err := worker.Share("last", cg.Int(1))
		result <- err
		return cg.Int(1), err
	}))
	until(t, "the client knows the handler", func() bool { return listens(client, worker) })
	sendTo(t, client, cg.ToAll(), cg.Int(1), 1)
	<-started
	must(t, worker.Close())
	must(t, <-result)
}
