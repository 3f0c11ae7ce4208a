package proxy

// RouteStats say how many clients took a route.
type RouteStats struct {
	Name     string  `json:"name"`     // the route's conditions; "" for the clients that match no route
	Share    float64 `json:"share"`    // the percentage of the matching clients that the route takes
	Upstream string  `json:"upstream"` // "" if the clients are refused or redirected
	Redirect string  `json:"redirect,omitempty"`
	Clients  uint64  `json:"clients_total"`
	// Connections are the listener's open MQTT and TCP connections to Upstream, whichever route they took. Routes to the same upstream
	// have the same number.
	Connections int `json:"connections"`
}

func routeKeyOf(c *Choice) routeKey { return routeKey{c.Name, c.Kind, c.Upstream} }

// routeCounts counts clients by the route that they took. A reload keeps the numbers of routes that it does not change.
type routeCounts struct{ counts counterMap[routeKey] }

// routeKey identifies a route. name has its conditions, such as "client_id gw-1", and kind only their keys, such as "client_id".
type routeKey struct{ name, kind, upstream string }

// add counts a client that took route c. c is nil if the listener has no routes.
func (t *routeCounts) add(c *Choice) {
	if c != nil {
		t.counts.add(routeKeyOf(c))
	}
}

// byKind returns the counts for the metrics, summed by the kinds and upstreams that occur in r. A sum includes routes that a reload has
// removed, because a Prometheus counter must not decrease.
func (t *routeCounts) byKind(r *Routes) map[routeKey]uint64 {
	if r == nil {
		return nil
	}
	sums := make(map[routeKey]uint64)
	for _, c := range r.Choices {
		sums[routeKey{"", c.Kind, c.Upstream}] = 0
	}
	for key, n := range t.counts.snapshot() {
		key.name = ""
		if _, used := sums[key]; used {
			sums[key] += n
		}
	}
	return sums
}

func (t *routeCounts) stats(r *Routes) []RouteStats {
	if r == nil {
		return nil
	}
	all, counts := make([]RouteStats, len(r.Choices)), t.counts.snapshot()
	for i, c := range r.Choices {
		all[i] = RouteStats{Name: c.Name, Upstream: c.Upstream, Redirect: c.Redirect, Share: c.Share.Percent(), Clients: counts[routeKeyOf(&c)]}
	}
	return all
}
