package proxy

// RouteStats say how many clients took a route.
type RouteStats struct {
	Name     string  `json:"name"`     // its conditions; "" for clients that meet none
	Share    float64 `json:"share"`    // of the clients that meet the other conditions, in percent
	Upstream string  `json:"upstream"` // "" if the clients are refused or redirected
	Redirect string  `json:"redirect,omitempty"`
	Clients  uint64  `json:"clients_total"`
	// Connections are the listener's open MQTT and TCP connections to Upstream, whichever route they took. Routes to the same upstream
	// have the same number.
	Connections int `json:"connections"`
}

func keyOf(c *Choice) takenKey { return takenKey{c.Name, c.Kind, c.Upstream} }

// routeTally counts clients by the route that they took. A reload keeps the numbers of routes that it does not change.
type routeTally struct{ counts tally[takenKey] }

type takenKey struct{ name, kind, upstream string }

// add counts a client of c, which is nil without routes.
func (t *routeTally) add(c *Choice) {
	if c != nil {
		t.counts.add(keyOf(c))
	}
}

// byKind returns the numbers for the kinds and upstreams of r, with those of routes that are gone: a counter must not decrease.
func (t *routeTally) byKind(r *Routes) map[takenKey]uint64 {
	if r == nil {
		return nil
	}
	sums := make(map[takenKey]uint64)
	for _, c := range r.Choices {
		sums[takenKey{"", c.Kind, c.Upstream}] = 0
	}
	for key, n := range t.counts.snapshot() {
		key.name = ""
		if _, used := sums[key]; used {
			sums[key] += n
		}
	}
	return sums
}

// stats returns the numbers of the routes, or nil without any.
func (t *routeTally) stats(r *Routes) []RouteStats {
	if r == nil {
		return nil
	}
	all, counts := make([]RouteStats, len(r.Choices)), t.counts.snapshot()
	for i, c := range r.Choices {
		all[i] = RouteStats{Name: c.Name, Upstream: c.Upstream, Redirect: c.Redirect, Share: c.Share.Percent(), Clients: counts[keyOf(&c)]}
	}
	return all
}
