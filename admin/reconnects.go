package admin

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"github.com/mqedge/mqedge/proxy/reconnect"
)

// defaultReconnects is the limit of the list if the request has none.
const defaultReconnects = 1000

func (s *Server) reconnects(w http.ResponseWriter, r *http.Request) {
	q, limit := r.URL.Query(), defaultReconnects
	if text := q.Get("limit"); text != "" {
		var err error
		if limit, err = strconv.Atoi(text); err != nil || limit < 1 {
			fail(w, http.StatusBadRequest, fmt.Sprintf("the limit %.20q is invalid: write a number of at least 1", text))
			return
		}
	}
	report := s.o.Source.Reconnects(q.Get("client_id"))
	report.Clients = orEmpty(report.Clients[:min(len(report.Clients), limit)])
	answer(w, http.StatusOK, report)
}

// Reconnects requests the client ids that reconnect unusually often. An empty clientID matches all, and a limit of 0 leaves it to the server.
func (c *Client) Reconnects(ctx context.Context, clientID string, limit int) (reconnect.Report, error) {
	q := make(url.Values)
	if clientID != "" {
		q.Set("client_id", clientID)
	}
	if limit > 0 {
		q.Set("limit", strconv.Itoa(limit))
	}
	var report reconnect.Report
	err := c.call(ctx, http.MethodGet, "/api/v1/reconnects?"+q.Encode(), &report)
	return report, err
}
