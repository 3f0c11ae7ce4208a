package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/group"
)

// Block keeps a client or a group of clients out until a time. A list of them is the answer of /api/v1/blocked.
type Block = intent.Ban

// Blocking is what a new block has done.
type Blocking = maintenance.Banning

func (s *Server) block(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	lasts, err := time.ParseDuration(q.Get("for"))
	if err != nil {
		fail(w, http.StatusBadRequest, fmt.Sprintf("for=%q is not a duration: write for example for=1h", q.Get("for")))
		return
	}
	local, err := parseFlag(q, "local")
	if err != nil {
		fail(w, http.StatusBadRequest, err.Error())
		return
	}
	result, err := s.o.Control.Block(q.Get("client_id"), lasts, local)
	conclude(w, result, err)
}

func (s *Server) unblock(w http.ResponseWriter, r *http.Request) {
	f, err := group.Parse(r.URL.Query())
	if err != nil {
		fail(w, http.StatusBadRequest, err.Error())
		return
	}
	switch err := s.o.Control.Unblock(f); {
	case errors.Is(err, intent.ErrNotBanned):
		fail(w, http.StatusNotFound, err.Error())
	case err != nil:
		fail(w, http.StatusConflict, err.Error())
	default:
		answer(w, http.StatusOK, map[string]bool{"unblocked": true})
	}
}

// Block closes the connections of an MQTT client, and keeps it out for a time.
func (c *Client) Block(ctx context.Context, clientID string, lasts time.Duration, local bool) (Blocking, error) {
	q := url.Values{"client_id": {clientID}, "for": {lasts.String()}}
	if local {
		q.Set("local", "true")
	}
	return request[Blocking](ctx, c, http.MethodPost, "/api/v1/blocked?"+q.Encode())
}

// Unblock ends the block that has this filter.
func (c *Client) Unblock(ctx context.Context, f group.Filter) error {
	path := kickPath // An older server says that it is too old, and not that there is no such block.
	if f == (group.Filter{ClientID: f.ClientID}) {
		path = "/api/v1/blocked"
	}
	return c.call(ctx, http.MethodDelete, path+"?"+f.Query().Encode(), nil)
}

// Blocked requests the clients that are kept out.
func (c *Client) Blocked(ctx context.Context) ([]Block, error) {
	list := []Block{}
	return list, c.call(ctx, http.MethodGet, "/api/v1/blocked", &list)
}
