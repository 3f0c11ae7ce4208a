package admin

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/internal/numtext"
)

// Rebalance is the response to a request to spread an upstream's clients evenly over its endpoints.
type Rebalance struct {
	Upstream string  `json:"upstream"`
	Over     float64 `json:"over_seconds"` // The time over which the clients are moved.
	On       string  `json:"on,omitempty"` // The affected edges, such as "all edges". It is "" without gossip.

	// Override is only for commit 021041bf, whose `mqedge rebalance --force` exits with 4 without it.
	Override *maintenance.Override `json:"override,omitempty"`
}

func (s *Server) rebalance(w http.ResponseWriter, r *http.Request) {
	how, err := parseDrain(r.URL.Query())
	if err != nil {
		writeError(w, http.StatusBadRequest, err.Error())
		return
	}
	upstream := r.PathValue("upstream")
	over, outcome, err := s.o.Control.Rebalance(upstream, how)
	writeResult(w, Rebalance{Upstream: upstream, Over: over.Seconds(), On: outcome.On, Override: outcome.Override}, err)
}

// Rebalance spreads the connected clients of an upstream evenly over its endpoints. Of a drain's options, it uses Over, Force and Local.
func (c *Client) Rebalance(ctx context.Context, upstream string, how Drain) (Rebalance, error) {
	query := drainQuery(Drain{Over: how.Over, Force: how.Force, Local: how.Local})
	return request[Rebalance](ctx, c, http.MethodPost, "/api/v1/upstreams/"+url.PathEscape(upstream)+"/rebalance"+query)
}

// Staying returns those of the named upstreams that have several endpoints, but no automatic rebalancing. When an endpoint returns to
// service there, connected clients stay where they are.
func Staying(s Status, upstreams ...string) (names []string) {
	for _, u := range s.Upstreams {
		if slices.Contains(upstreams, u.Name) && !u.Rebalances && len(u.Endpoints) > 1 {
			names = append(names, u.Name)
		}
	}
	return names
}

// String says what happens, in a sentence.
func (r Rebalance) String() string {
	over := time.Duration(r.Over * float64(time.Second))
	text := fmt.Sprintf("%s: clients of endpoints with more than their share move to the others over %s", r.Upstream, numtext.Duration(over))
	if r.On != "" {
		text += ", on " + r.On
	}
	return text
}
