package limits

import (
	"time"

	"github.com/mqedge/mqedge/proxy/budget"
)

// refusalLogInterval is the minimum time between two log lines about the same [budget.Use], or kind of work.
const refusalLogInterval = time.Minute

// refusalLog is what was last logged about a use.
type refusalLog struct {
	count uint64
	at    time.Time
}

// effectOn says what happens to a use when the budget is used up.
func effectOn(u budget.Use) string {
	switch u {
	case budget.Connection:
		return "new clients are refused"
	case budget.Request:
		return "HTTP requests are refused with status 503"
	case budget.Backlog:
		return "reading from senders is paused until slow receivers catch up"
	case budget.Notification:
		return "early-acknowledged notifications are dropped"
	}
	return "gRPC calls fail"
}

// reportRefusals logs the uses that were refused since their last line.
func (a *admission) reportRefusals(now time.Time, s *state) {
	for u, stats := range a.budget.Stats() {
		last := &a.logged[u]
		if stats.Refused == last.count || now.Sub(last.at) < refusalLogInterval {
			continue
		}
		memory := "no limit"
		if s.memory.limit > 0 {
			memory = s.memory.String()
		}
		a.log.Warn("the budget is used up: "+effectOn(budget.Use(u)), "use", budget.Use(u).String(), "times", stats.Refused-last.count,
			"held", mebibytes(uint64(stats.Held.Memory)), "memory", memory, "open_files", s.files.open, "open_files_limit", s.files.limit,
			"remedy", "look for slow clients or endpoints, raise the limit of memory or open files, or spread the load over more edges")
		*last = refusalLog{stats.Refused, now}
	}
}
