package admin

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/mqedge/mqedge/proxy/refused"
)

// RefusedQuery selects clients that were not served. Zero fields match all.
type RefusedQuery struct {
	Address  string // an address or a network
	ClientID string
	Since    time.Duration // how long ago the latest attempt may have been
	Limit    int           // 0 leaves it to the server
}

// RefusedList is the answer of /api/v1/refused.
type RefusedList struct {
	Total   int             `json:"total"`   // that match
	Refused []refused.Entry `json:"refused"` // the latest first; up to the limit

	// Unidentified is the number of entries without a client id that match the rest of the query. Any of them may be the client that was asked
	// for. It is nil if the query has no client id, or if the server is too old to tell.
	Unidentified *int `json:"unidentified,omitempty"`
}

func (s *Server) refused(w http.ResponseWriter, r *http.Request) {
	filter, limit, err := parseRefused(r.URL.Query(), time.Now())
	if err != nil {
		fail(w, http.StatusBadRequest, err.Error())
		return
	}
	all := orEmpty(s.o.Source.Refused(filter))
	list := RefusedList{Total: len(all), Refused: all[:min(len(all), limit)]}
	if filter.ClientID != "" {
		filter.ClientID, filter.Unidentified = "", true
		list.Unidentified = new(len(s.o.Source.Refused(filter)))
	}
	answer(w, http.StatusOK, list)
}

func parseRefused(q url.Values, now time.Time) (f refused.Filter, limit int, err error) {
	f.ClientID = q.Get("client_id")
	if text := q.Get("address"); text != "" {
		if f.Network, err = ParseNetwork(text); err != nil {
			return f, 0, err
		}
	}
	if text := q.Get("since"); text != "" {
		ago, err := time.ParseDuration(text)
		if err != nil || ago <= 0 {
			return f, 0, fmt.Errorf("since=%.20q is not a positive duration: write for example 10m", text)
		}
		f.Since = now.Add(-ago)
	}
	limit, err = parseLimit(q)
	return f, limit, err
}

// Refused requests the clients that were not served.
func (c *Client) Refused(ctx context.Context, query RefusedQuery) (RefusedList, error) {
	q := make(url.Values)
	for key, value := range map[string]string{"address": query.Address, "client_id": query.ClientID} {
		if value != "" {
			q.Set(key, value)
		}
	}
	if query.Since > 0 {
		q.Set("since", query.Since.String())
	}
	if query.Limit > 0 {
		q.Set("limit", strconv.Itoa(query.Limit))
	}
	return request[RefusedList](ctx, c, http.MethodGet, "/api/v1/refused?"+q.Encode())
}
