package admin

import (
	"context"
	"errors"
	"net/http"
	"net/url"

	"github.com/mqedge/mqedge/proxy/group"
)

// errListBy rejects ?by= on a list. Counts have their own paths.
var errListBy = errors.New("this list has no parameter by: add /groups to the path to count clients")

// Groups is the response of /api/v1/connections/groups and /api/v1/refused/groups.
type Groups struct {
	group.Counts
	// Unidentified counts the clients that might match too, but whose CONNECT packet was not read.
	Unidentified *int `json:"unidentified,omitempty"`
	// TCPListeners names the listeners with protocol tcp, where a broker's refusals go uncounted. Only /refused/groups sets it.
	TCPListeners []string `json:"tcp_listeners,omitempty"`
}

func (s *Server) connectionGroups(w http.ResponseWriter, r *http.Request) {
	query, by, err := parseGroups(r.URL.Query(), false)
	if err != nil {
		writeError(w, http.StatusBadRequest, err.Error())
		return
	}
	result := Groups{Counts: group.Count(func(yield func(*group.Client) bool) {
		for c := range s.o.Source.Clients() {
			if query.Matches(c) && !yield(c) {
				return
			}
		}
	}, by, query.Limit)}
	if missing := s.unknownNameMessage(query.Filter); result.Total == 0 && missing != "" {
		writeError(w, http.StatusNotFound, missing)
		return
	}
	if query.NeedsConnect() {
		n, _ := s.o.Source.Connections(query.Undecided(), 0)
		result.Unidentified = &n
	}
	writeJSON(w, http.StatusOK, result)
}

func (s *Server) refusedGroups(w http.ResponseWriter, r *http.Request) {
	query, by, err := parseGroups(r.URL.Query(), true)
	if err != nil {
		writeError(w, http.StatusBadRequest, err.Error())
		return
	}
	entries := s.findRefused(query)
	result := Groups{Counts: group.Count(func(yield func(*group.Client) bool) {
		for i := range entries {
			if !yield(entries[i].Traits()) {
				return
			}
		}
	}, by, query.Limit)}
	result.TCPListeners = s.tcpListeners(query)
	if query.NeedsConnect() {
		query.Filter = query.Undecided()
		result.Unidentified = new(len(s.findRefused(query)))
	}
	writeJSON(w, http.StatusOK, result)
}

// parseGroups reads the parameters of a count. It returns a RefusedQuery for open connections too, whose parameters are a subset.
func parseGroups(q url.Values, refused bool) (query RefusedQuery, by group.By, err error) {
	others := []string{"by", "limit"}
	if refused {
		others = append(others, "reason", "since")
	}
	if _, err := group.ParseStrictly(q, others...); err != nil {
		return query, by, err
	}
	if by, err = group.ParseBy(q.Get("by"), refused); err != nil {
		return query, by, err
	}
	query, err = parseRefused(q)
	return query, by, err
}

// ConnectionGroups requests up to limit of the largest groups among the live connections that match.
func (c *Client) ConnectionGroups(ctx context.Context, f group.Filter, by group.By, limit int) (Groups, error) {
	return c.groups(ctx, "connections", f.Query(), by, limit)
}

// RefusedGroups requests the largest groups among the clients that were not served.
func (c *Client) RefusedGroups(ctx context.Context, query RefusedQuery, by group.By) (Groups, error) {
	return c.groups(ctx, "refused", query.parameters(), by, query.Limit)
}

func (c *Client) groups(ctx context.Context, list string, q url.Values, by group.By, limit int) (Groups, error) {
	q.Set("by", string(by))
	return request[Groups](ctx, c.withSlowTimeout(), http.MethodGet, "/api/v1/"+list+"/groups?"+withLimit(q, limit))
}

// withSlowTimeout returns a client for requests that visit every connection more than once, or wait for other edges.
func (c *Client) withSlowTimeout() *Client {
	slow := *c
	slow.Timeout = max(c.Timeout, slowTimeout)
	return &slow
}
