package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"

	"outside/lab"
)

const (
	etcdServers = 3
	clientPort  = 2379
	peerPort    = 2380
)

var etcdProgram = flag.String("etcd", "build/etcd/bin/etcd",
	"the etcd server, as installed by tools/setup.sh bench")

func etcdURL(host, port int) string { return fmt.Sprintf("http://%s:%d", lab.IP(host), port) }

// startEtcd runs a cluster with default settings on the lab's first hosts. Its data is kept in
// memory, so that a slow disk does not count against etcd.
func startEtcd(l *lab.Lab) (stop func()) {
	program, folder := must(exec.LookPath(*etcdProgram)), must(os.MkdirTemp("/dev/shm", "etcd"))
	var peers []string
	for host := range etcdServers {
		peers = append(peers, fmt.Sprintf("%d=%s", host, etcdURL(host, peerPort)))
	}
	var servers []*exec.Cmd
	for host := range etcdServers {
		client, peer := etcdURL(host, clientPort), etcdURL(host, peerPort)
		server := l.Command(host, program, "--name", fmt.Sprint(host),
			"--data-dir", fmt.Sprint(folder, "/", host),
			"--initial-cluster", strings.Join(peers, ","),
			"--listen-client-urls", client, "--advertise-client-urls", client,
			"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer)
		must(0, server.Start())
		servers = append(servers, server)
	}
	return func() {
		for _, server := range servers {
			must(0, server.Process.Kill())
			_ = server.Wait() // reports the kill
		}
		must(0, os.RemoveAll(folder))
	}
}

// campaign is a candidate that uses the election recipe of etcd's own client.
func campaign(role lab.Role) {
	config := clientv3.Config{Logger: zap.NewNop()}
	for host := range etcdServers {
		config.Endpoints = append(config.Endpoints, etcdURL(host, clientPort))
	}
	ttl := concurrency.WithTTL(int(role.Lease.Seconds()))
	session := must(concurrency.NewSession(must(clientv3.New(config)), ttl))
	lab.Report{IsReady: true, Returned: lab.Now()}.Send()
	elected, exit := make(chan uint64), lab.Resignations()
	go func() {
		election := concurrency.NewElection(session, "job")
		if election.Campaign(context.Background(), "") == nil {
			elected <- uint64(election.Rev())
		}
	}()
	var term uint64
	for {
		select {
		case term = <-elected:
		case <-time.After(lab.Poll):
		case <-session.Done():
			panic("the etcd session has expired")
		case <-exit:
			lab.Report{Until: lab.Now()}.Send()
			// Revoking the lease deletes the candidate's key, so it also resigns.
			must(0, session.Close())
			os.Exit(0)
		}
		// The client renews three times per lease, but does not expose the remaining time.
		if now := lab.Now(); term != 0 {
			lab.Report{Term: term, Called: now, Returned: now, Until: now + role.Lease/2}.Send()
		}
	}
}
