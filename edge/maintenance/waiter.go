package maintenance

import (
	"maps"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/internal/records"
)

// waiter collects the reports of the other edges for the commands that wait on this one. It is not safe for concurrent use.
type waiter struct {
	roster roster
	store  *records.Store
	waits  map[intent.Command]*waiting
}

// waiting is a command that waits on this edge.
type waiting struct {
	sent      time.Time
	responses map[string]queryResponse // By member.
}

func newWaiter(members roster, store *records.Store) *waiter {
	return &waiter{roster: members, store: store, waits: make(map[intent.Command]*waiting)}
}

// progress joins the report of this edge with the latest ones of the others.
func (wt *waiter) progress(command intent.Command, own EdgeProgress, s *snapshot, now time.Time) Progress {
	own.Edge = wt.roster.ownHost()
	p := Progress{Edges: []EdgeProgress{own}, Alone: !s.view.Member, Uncounted: []string{}}
	peers := wt.roster.peers(now)
	var reports map[string]Report
	if !command.Local {
		reports = wt.reports(command, peers, s, now)
	}
	for _, other := range peers {
		if other.role == presumedAgent {
			if !other.Dead && !command.Local {
				p.PresumedAgents = append(p.PresumedAgents, other.Host)
			}
			continue
		}
		if other.Dead {
			p.Dead = append(p.Dead, other.Name)
		}
		if command.Local || !other.followsCommands() {
			p.Uncounted = append(p.Uncounted, other.Host)
			continue
		}
		report, asked := reports[other.Name]
		if !asked || other.role == released {
			report = other.publishedReport(s.state.Of(command.Target))
		}
		if report.Paused != "" && !other.knowsForce { // Its version names no remedy, and cannot be forced.
			report.Cancel = s.drainRemedy(command.Target, intent.How{}).Cancel
		}
		report.Member = other.Name
		p.Edges = append(p.Edges, EdgeProgress{other.Host, report})
	}
	return p
}

// reports asks the other edges about a command, and returns their latest reports by member.
func (wt *waiter) reports(command intent.Command, peers []peer, s *snapshot, now time.Time) map[string]Report {
	asked := make(map[intent.Target][]peer)
	for _, p := range peers {
		for _, t := range targetsFor(p, &s.state, command.Target) {
			asked[t] = append(asked[t], p)
		}
	}
	reports := make(map[string]Report)
	for t, peers := range asked {
		responses := wt.ask(intent.Command{Target: t, Stamp: command.Stamp}, peers, s, now)
		for _, p := range peers {
			part := recentReport(responses, p.Name, now)
			if sum, found := reports[p.Name]; found {
				part = sum.plus(part)
			}
			reports[p.Name] = part
		}
	}
	return reports
}

// recentReport returns the report of a member. The member is silent if it has not responded to a query that was sent within reportLifetime.
func recentReport(responses map[string]queryResponse, member string, now time.Time) Report {
	r, found := responses[member]
	if !found || now.Sub(r.Sent) > reportLifetime {
		return Report{State: Silent}
	}
	return r.Report
}

// ask sends a query about a command to the other edges, unless one has just been sent. It returns their latest responses.
func (wt *waiter) ask(command intent.Command, peers []peer, s *snapshot, now time.Time) map[string]queryResponse {
	w := wt.waitFor(command, now)
	if w == nil {
		return nil
	}
	if now.Sub(w.sent) < queryInterval {
		return w.responses
	}
	w.sent = now
	maps.DeleteFunc(w.responses, func(name string, _ queryResponse) bool { return !containsPeer(peers, name) })
	for _, p := range peers {
		if p.role != reporting || p.Dead {
			continue
		}
		q := &query{Command: command, Sent: now}
		if w.responses[p.Name].State == Unaware {
			book := intent.Book{Store: wt.store, View: s.view, Now: now}
			q.Records = book.Records(command)
		}
		wt.roster.send(p.Name, message{Query: q})
	}
	return w.responses
}

// waitFor returns the wait of a command, which it adds if necessary. It returns nil if too many commands wait. It first forgets the commands that have
// not asked for waitMemory.
func (wt *waiter) waitFor(command intent.Command, now time.Time) *waiting {
	maps.DeleteFunc(wt.waits, func(_ intent.Command, w *waiting) bool { return now.Sub(w.sent) > waitMemory })
	if w := wt.waits[command]; w != nil {
		return w
	}
	if len(wt.waits) >= maxWaits {
		return nil
	}
	w := &waiting{responses: make(map[string]queryResponse)}
	wt.waits[command] = w
	return w
}

// takeReport keeps the report of another edge for the command that waits for it, unless that edge has responded to a later query.
func (wt *waiter) takeReport(from string, r *queryResponse) {
	w := wt.waits[r.Command]
	if w == nil {
		return
	}
	outdated := r.Sent.Before(w.responses[from].Sent)
	if !outdated {
		w.responses[from] = *r
	}
}
