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

// Rebalance is the answer to a request to spread clients evenly.
type Rebalance struct {
	Upstream string  `json:"upstream"`
	Over     float64 `json:"over_seconds"`
	On       string  `json:"on,omitempty"` // which edges; "" if there is only one

	Override *maintenance.Override `json:"override,omitempty"` // Set if the rebalance is forced.
}

func (s *Server) rebalance(w http.ResponseWriter, r *http.Request) {
	how, err := parseDrain(r.URL.Query())
	if err != nil {
		fail(w, http.StatusBadRequest, err.Error())
		return
	}
	upstream := r.PathValue("upstream")
	over, outcome, err := s.o.Control.Rebalance(upstream, how)
	conclude(w, Rebalance{upstream, over.Seconds(), outcome.On, outcome.Override}, err)
}

// Rebalance spreads the connected clients of an upstream evenly over its endpoints. Keep of how is not used.
func (c *Client) Rebalance(ctx context.Context, upstream string, how Drain) (Rebalance, error) {
	return request[Rebalance](ctx, c, http.MethodPost, "/api/v1/upstreams/"+url.PathEscape(upstream)+"/rebalance"+drainQuery(how))
}

// Staying returns the upstreams of these whose connected clients do not move to endpoints that return.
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
