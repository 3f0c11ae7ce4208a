package maintenance

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/evict"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/internal/shellword"
	"github.com/mqedge/mqedge/proxy/reason"
)

// Remedy says how an operator can force or cancel a paused eviction. Each field is a command line, or else says what to change. A field is
// empty if that action is impossible.
type Remedy struct {
	Force  string `json:"force,omitempty"`
	Cancel string `json:"cancel,omitempty"`
}

// Advice returns a phrase for each possible action.
func (r Remedy) Advice() (phrases []string) {
	if r.Force != "" {
		phrases = append(phrases, "to force the move: "+r.Force)
	}
	if r.Cancel != "" {
		phrases = append(phrases, "to cancel the move: "+r.Cancel)
	}
	return phrases
}

// remediesOf returns the remedies of the paused evictions, by their IDs. There are none during an upgrade, which ends by itself.
func remediesOf(s *snapshot, path evict.DataPath) map[string]Remedy {
	if s.process.Upgrading {
		return nil
	}
	remedies := make(map[string]Remedy)
	for _, e := range s.evictions {
		switch {
		case e.Paused == "":
		case e.Reroute != nil:
			remedies[e.ID] = s.rerouteRemedy(e.Reroute)
		case e.Rebalance != nil:
			remedies[e.ID] = s.rebalanceRemedy(e.Rebalance, path)
		default:
			remedies[e.ID] = s.endpointRemedy(e)
		}
	}
	return remedies
}

// endpointRemedy returns the remedy of an eviction that empties an endpoint. An automatic eviction has no command to cancel it, so Cancel
// then says what to change.
func (s *snapshot) endpointRemedy(e evict.Status) Remedy {
	if endpoint := s.endpointAt(e.Place); e.ByHand && endpoint.Drain != nil {
		return s.drainRemedy(s.state.CommandOf(endpoint))
	}
	r := s.drainRemedy(intent.Target{Upstream: e.Place.Upstream, Endpoint: e.Place.Address}, intent.How{})
	switch e.Reason {
	case reason.EndpointDown:
		r.Cancel = "set health.on_down to keep, and run mqedge reload"
	case reason.OutsideCluster:
		r.Cancel = "set health.delivery.on_split to avoid, and run mqedge reload"
	default:
		r.Cancel = "announce the endpoint again"
	}
	return r
}

func (s *snapshot) drainRemedy(t intent.Target, how intent.How) Remedy {
	target := shellword.Quote(t.Upstream) + " " + shellword.Quote(t.Endpoint)
	switch {
	case t.Node != "":
		target = shellword.Quote(t.Node)
	case t.Host != "":
		target = "--host " + shellword.Quote(t.Host)
	}
	target += s.localFlag(how.Local)
	defaultDuration := s.view.Over
	duration := how.OverOr(defaultDuration)
	return Remedy{Force: "mqedge drain " + target + s.overFlag(duration) + " --force", Cancel: "mqedge enable " + target}
}

func (s *snapshot) rebalanceRemedy(r *intent.Rebalance, path evict.DataPath) Remedy {
	command := "mqedge rebalance " + shellword.Quote(r.Upstream) + s.localFlag(r.Local)
	remedy := Remedy{Force: command + s.overFlag(r.Over) + " --force", Cancel: command + " --cancel"}
	if automatic := r.Rate > 0; automatic {
		remedy = Remedy{Force: command + " --force", Cancel: "remove upstreams." + r.Upstream + ".rebalance, and run mqedge reload"}
	}
	const applyThreshold = false
	if _, waitsFor := path.Surplus(r.Upstream, applyThreshold); waitsFor != "" {
		remedy.Force = "" // Even a forced rebalance waits while the pool postpones it, for example because an endpoint is full.
	}
	return remedy
}

func (s *snapshot) rerouteRemedy(r *intent.Reroute) Remedy {
	command := "mqedge route " + shellword.Quote(r.Listener)
	var undo []string
	anyLocal := false
	for _, share := range r.Undo {
		local := s.state.Shares[intent.Route{Listener: r.Listener, Upstream: share.Upstream}].IsLocal()
		anyLocal = anyLocal || local
		percent := float64(share.Size) / 1000 // Size is in thousandths of a percent.
		undo = append(undo, fmt.Sprintf("%s %s %g%%%s", command, shellword.Quote(share.Upstream), percent, s.localFlag(local)))
	}
	return Remedy{
		Force:  command + s.localFlag(anyLocal) + " --force",
		Cancel: cmp.Or(strings.Join(undo, " && "), "restore the previous routes of the listener, and run mqedge reload"),
	}
}

// localFlag keeps a remedy from affecting more edges than the command that has begun the move.
func (s *snapshot) localFlag(local bool) string {
	if local && s.view.Shared {
		return " --local"
	}
	return ""
}

// overFlag keeps a forced move from being faster than the operator has asked for.
func (s *snapshot) overFlag(over time.Duration) string {
	if over == s.view.Over {
		return ""
	}
	return " --over " + over.String()
}
