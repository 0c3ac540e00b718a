package lab

import "time"

// Holding is a time in which a candidate was promised to lead, without a gap.
type Holding struct {
	Host int
	// Life numbers the processes of a lab.
	Life int
	Term uint64
	// It began in a call between Called and From, and ends at Until.
	Called, From, Until time.Duration
	HasResigned         bool
}

// History has the holdings of all candidates. Those of one life are in order.
type History []Holding

// Add records a report. The promises of a killed process stay, because its last work may still be
// under way. Only a resignation takes a promise back.
func (h *History) Add(host, life int, report Report) {
	var last *Holding
	for i := range *h {
		if held := &(*h)[i]; held.Life == life {
			last = held
			if report.Term == 0 && held.Until > report.Until {
				held.Until, held.HasResigned = report.Until, true
			}
		}
	}
	switch {
	case report.Term == 0:
	case last != nil && last.Term == report.Term && report.Returned <= last.Until:
		last.Until = max(last.Until, report.Until)
	// Otherwise the process was paused in the call, and the promise had ended when it arrived.
	case report.Returned < report.Until:
		*h = append(*h, Holding{Host: host, Life: life, Term: report.Term,
			Called: report.Called, From: report.Returned, Until: report.Until})
	}
}
