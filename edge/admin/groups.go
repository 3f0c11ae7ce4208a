package admin

import (
	"context"
	"errors"
	"net/http"
	"net/url"

	"github.com/mqedge/mqedge/proxy/group"
)

// Counts have their own paths, because an older server would ignore a new parameter.
var errListBy = errors.New("this list has no parameter by: add /groups to the path to count clients")

// Groups is the response of /api/v1/connections/groups and /api/v1/refused/groups.
type Groups struct {
	group.Counts
	// Unidentified is as in [ConnectionList].
	Unidentified *int `json:"unidentified,omitempty"`
	// TCPListeners is as in [RefusedList]. Groups of connections have none.
	TCPListeners []string `json:"tcp_listeners,omitempty"`
}

func (s *Server) connectionGroups(w http.ResponseWriter, r *http.Request) {
	query, by, err := parseGroups(r.URL.Query(), false)
	if err != nil {
		fail(w, http.StatusBadRequest, err.Error())
		return
	}
	result := Groups{Counts: group.Count(func(yield func(*group.Client) bool) {
		for c := range s.o.Source.Clients() {
			if query.Matches(c) && !yield(c) {
				return
			}
		}
	}, by, query.Limit)}
	if missing := s.unknown(query.Filter); result.Total == 0 && missing != "" {
		fail(w, http.StatusNotFound, missing)
		return
	}
	if query.NeedsConnect() {
		n, _ := s.o.Source.Connections(query.Undecided(), 0)
		result.Unidentified = &n
	}
	answer(w, http.StatusOK, result)
}

func (s *Server) refusedGroups(w http.ResponseWriter, r *http.Request) {
	query, by, err := parseGroups(r.URL.Query(), true)
	if err != nil {
		fail(w, http.StatusBadRequest, err.Error())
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
	answer(w, http.StatusOK, result)
}

// parseGroups reads the parameters of a count. Those for open connections are a part of those for refused clients.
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
	return request[Groups](ctx, c.patient(), http.MethodGet, "/api/v1/"+list+"/groups?"+withLimit(q, limit))
}

// patient returns a client for requests that visit every connection more than once, or wait for other edges.
func (c *Client) patient() *Client {
	slow := *c
	slow.Timeout = max(c.Timeout, groupTimeout)
	return &slow
}
