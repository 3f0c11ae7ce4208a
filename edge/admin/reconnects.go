package admin

import (
	"context"
	"net/http"
	"net/url"
	"strconv"

	"github.com/mqedge/mqedge/internal/slicesx"
	"github.com/mqedge/mqedge/proxy/reconnect"
)

func (s *Server) reconnects(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	limit, err := parseLimit(q)
	if err != nil {
		writeError(w, http.StatusBadRequest, err.Error())
		return
	}
	report := s.o.Source.Reconnects(q.Get("client_id"))
	report.Clients = slicesx.OrEmpty(report.Clients[:min(len(report.Clients), limit)])
	report.Addresses = report.Addresses[:min(len(report.Addresses), limit)]
	writeJSON(w, http.StatusOK, report)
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
	return request[reconnect.Report](ctx, c, http.MethodGet, "/api/v1/reconnects?"+q.Encode())
}
