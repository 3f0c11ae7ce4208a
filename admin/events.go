package admin

import (
	"context"
	"net/http"
	"strconv"

	"github.com/mqedge/mqedge/edge/journal"
)

func (s *Server) events(w http.ResponseWriter, r *http.Request) {
	if since, ok := parseSince(w, r); ok {
		answer(w, http.StatusOK, s.o.Source.Events(since))
	}
}

// parseSince reads the parameter since, or answers what is wrong with it.
func parseSince(w http.ResponseWriter, r *http.Request) (since uint64, ok bool) {
	text := r.URL.Query().Get("since")
	if text == "" {
		return 0, true
	}
	since, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		fail(w, http.StatusBadRequest, "since: write the number that the answer before ended with, or leave it out")
		return 0, false
	}
	return since, true
}

// Events requests those after an id. 0 requests all that are kept, and so does an id from the future, which an earlier process
// may have given.
func (c *Client) Events(ctx context.Context, since uint64) (journal.EventList, error) {
	var list journal.EventList
	err := c.call(ctx, http.MethodGet, "/api/v1/events?since="+strconv.FormatUint(since, 10), &list)
	return list, err
}
