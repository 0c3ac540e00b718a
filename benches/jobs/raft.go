package main

import (
	"io"
	"os"
	"time"

	"github.com/hashicorp/raft"

	"outside/lab"
)

// vote is the program of a voter of hashicorp/raft. It has the default timeouts, and no disk.
func vote(role lab.Role) {
	var voters raft.Configuration
	for host := range role.Hosts {
		address := lab.Address(host)
		voters.Servers = append(voters.Servers,
			raft.Server{ID: raft.ServerID(address), Address: raft.ServerAddress(address)})
	}
	config := raft.DefaultConfig()
	config.LocalID, config.LogOutput = voters.Servers[role.Host].ID, io.Discard
	transport := must(raft.NewTCPTransport(lab.Address(role.Host), nil, 3, time.Second, io.Discard))
	store, snapshots := raft.NewInmemStore(), raft.NewInmemSnapshotStore()
	must(0, raft.BootstrapCluster(config, store, store, snapshots, transport, voters))
	node := must(raft.NewRaft(config, &raft.MockFSM{}, store, store, snapshots, transport))
	resignations := lab.Resignations()
	for {
		select {
		case _, stays := <-resignations:
			if !stays {
				os.Exit(0)
			}
			lab.Report{Until: lab.Now()}.Send()
			// It also fails if this voter has lost the lead already, which is as good.
			_ = node.LeadershipTransfer().Error()
		case <-node.LeaderCh():
		case <-time.After(lab.Poll):
		}
		// Raft promises no time, so a report lasts until the next ones are due.
		now, term := lab.Now(), node.CurrentTerm()
		if node.State() == raft.Leader && term == node.CurrentTerm() {
			lab.Report{Term: term, Called: now, Returned: now, Until: now + 10*lab.Poll}.Send()
		}
	}
}
