package lab

/*
#include <time.h>

static long long now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * 1000000000LL + time.tv_nsec;
}
*/
import "C"

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"time"

	"outside/capi"
)

const roleVariable = "OUTSIDE_ROLE"

// Poll is the time between two questions of a candidate whether it leads.
const Poll = 10 * time.Millisecond

// Now reads a clock that all processes share. Go's own counts from the start of each.
func Now() time.Duration { return time.Duration(C.now()) }

// Role describes the candidates of a lab. The lab sets Host for each.
type Role struct {
	// Library is for programs that have other candidates than Stand.
	Library             string
	Host, Hosts, Quorum int
	Lease               time.Duration
	// Spare is the number of hosts, counted from the last, on which New starts no candidate.
	Spare int
	// HasRandomID gives each process a new member ID, as in a Kubernetes Deployment.
	HasRandomID bool
}

// OwnRole returns the role of this process, if a lab has started it.
func OwnRole() (role Role, isCandidate bool) {
	text, isCandidate := os.LookupEnv(roleVariable)
	if isCandidate {
		must(0, json.Unmarshal([]byte(text), &role))
	}
	return role, isCandidate
}

// Report is a line from a candidate to its lab: a call between Called and Returned has promised
// that it leads until Until. Term 0 means that it resigns at Until.
type Report struct {
	Term                    uint64
	Called, Returned, Until time.Duration
	// IsReady marks a different kind of report: the process was connected and synced at Returned.
	IsReady bool
}

// Send writes the report without a buffer, so that a kill loses none.
func (r Report) Send() { must(0, json.NewEncoder(os.Stdout).Encode(r)) }

// Resignations has an element for each request of the lab to resign. It is closed when the lab
// requests a clean exit.
func Resignations() <-chan struct{} {
	requests := make(chan struct{})
	go func() {
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			requests <- struct{}{}
		}
		close(requests)
	}()
	return requests
}

// Stand is the program of a candidate of this library. After resigning it stands again.
func Stand(role Role) {
	seeds := "seeds=" + Address(0)
	for host := 1; host < role.Hosts; host++ {
		seeds += "," + Address(host)
	}
	settings := []string{"bind=" + Address(role.Host), seeds, "seal=off"}
	if !role.HasRandomID {
		settings = append(settings, fmt.Sprint("id=host-", role.Host))
	}
	node := capi.Open(settings...)
	go func() {
		node.WaitSynced()
		Report{IsReady: true, Returned: Now()}.Send()
	}()
	resignations := Resignations()
	for {
		candidacy := node.Stand("job", role.Quorum, role.Lease)
		stays := reportUntil(candidacy, resignations)
		Report{Until: Now()}.Send()
		candidacy.Resign()
		if !stays {
			node.Leave()
			os.Exit(0)
		}
		// Standing again at once would hide whether another candidate takes over.
		time.Sleep(10 * Poll)
	}
}

func reportUntil(candidacy capi.Candidacy, resignations <-chan struct{}) (stays bool) {
	for {
		called, pause := Now(), Poll
		if term, left := candidacy.Leads(); term != 0 {
			Report{Term: term, Called: called, Returned: Now(), Until: called + left}.Send()
		} else {
			candidacy.Wait(10 * Poll)
			pause = 0
		}
		select {
		case _, stays = <-resignations:
			return stays
		case <-time.After(pause):
		}
	}
}
