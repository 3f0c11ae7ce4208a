package admin

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strconv"

	"github.com/mqedge/mqedge/proxy"
)

const (
	maxConnections = 1_000_000

	// totalHeader has the number of connections that match. moreHeader is set if the list is incomplete.
	totalHeader = "X-Total-Count"
	moreHeader  = "X-More"
	// filtersHeader lists the parameters that the server has applied. Older servers omit it, and ignore parameters that they do not know.
	filtersHeader = "X-Filters"
	// unidentifiedHeader has ConnectionList.Unidentified.
	unidentifiedHeader = "X-Unidentified-Count"

	// maxFilteredHere limits how many connections a client requests in order to filter them in place of an older server.
	maxFilteredHere = 100_000
)

// ConnectionList has up to ConnectionFilter.Limit of the connections that match.
type ConnectionList struct {
	Total       int                `json:"total"` // that match
	Connections []proxy.Connection `json:"connections"`

	// Unidentified is the number of connections that might match too, but whose CONNECT packet was not read. It is nil if the filter does not
	// need that packet, or if the server is too old to tell.
	Unidentified *int `json:"unidentified,omitempty"`
}

func (s *Server) connections(w http.ResponseWriter, r *http.Request) {
	filter, err := parseConnectionFilter(r.URL.Query())
	if err != nil {
		fail(w, http.StatusBadRequest, err.Error())
		return
	}
	total, some := s.o.Source.Connections(filter)
	if total == 0 {
		if missing := s.unknown(filter); missing != "" {
			fail(w, http.StatusNotFound, missing)
			return
		}
	}
	w.Header().Set(totalHeader, strconv.Itoa(total))
	w.Header().Set(filtersHeader, filter.applied())
	if filter.NeedsConnect() {
		n, _ := s.o.Source.Connections(filter.unidentified())
		w.Header().Set(unidentifiedHeader, strconv.Itoa(n))
	}
	if total > filter.Limit {
		w.Header().Set(moreHeader, "true")
	}
	stream(w, some)
}

// unknown describes which name of a filter is not in the configuration, or returns "". It is called only if nothing was found, because
// a listener or upstream that a reload removed may still have connections.
func (s *Server) unknown(f ConnectionFilter) string {
	var listeners, upstreams []string
	for _, l := range s.o.Source.Listeners() {
		listeners = append(listeners, l.Name)
	}
	for _, u := range s.o.Source.Upstreams() {
		upstreams = append(upstreams, u.Name)
	}
	switch {
	case f.Listener != "" && !slices.Contains(listeners, f.Listener):
		return fmt.Sprintf("there is no listener %.80q: there are %s", f.Listener, known(listeners))
	case f.Upstream != "" && !slices.Contains(upstreams, f.Upstream):
		return fmt.Sprintf("there is no upstream %.80q: there are %s", f.Upstream, known(upstreams))
	}
	return ""
}

// stream writes a list as JSON one by one: there may be a million connections.
func stream(w http.ResponseWriter, some iter.Seq[proxy.Connection]) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	out := bufio.NewWriterSize(w, 32<<10)
	separator := "["
	for c := range some {
		body, err := json.Marshal(c)
		if err != nil {
			panic(http.ErrAbortHandler) // the answer has begun and can only be cut off
		}
		_, _ = out.WriteString(separator)
		if _, err := out.Write(body); err != nil {
			return // the client went away
		}
		separator = ","
	}
	if separator == "[" {
		_, _ = out.WriteString("[")
	}
	_, _ = out.WriteString("]\n")
	_ = out.Flush()
}

func (s *Server) kick(w http.ResponseWriter, r *http.Request) {
	id := r.URL.Query().Get("client_id")
	if id == "" {
		fail(w, http.StatusBadRequest, "the parameter client_id is missing: add ?client_id=X for the client to disconnect")
		return
	}
	answer(w, http.StatusOK, map[string]int{"kicked": s.o.Control.Kick(id)})
}

// Connections requests live connections. If the server is too old to know a filter, the client applies it.
func (c *Client) Connections(ctx context.Context, f ConnectionFilter) (ConnectionList, error) {
	list, filtered, err := c.connections(ctx, f)
	if err != nil || filtered {
		return list, err
	}
	mismatch := func(conn proxy.Connection) bool { return !f.Matches(conn) }
	if f.isReleased() && !slices.ContainsFunc(list.Connections, mismatch) {
		return list, nil
	}
	limit := cmp.Or(f.Limit, defaultLimit)
	if len(list.Connections) < list.Total && list.Total <= maxFilteredHere {
		f.Limit = maxFilteredHere
		if list, _, err = c.connections(ctx, f); err != nil {
			return ConnectionList{}, err
		}
	}
	if len(list.Connections) < list.Total {
		return ConnectionList{}, fmt.Errorf("the mqedge at %s is too old for this filter, and has too many connections to filter them here: "+
			"upgrade it, or select fewer with --listener or --endpoint", c.addr)
	}
	if !f.canJudge(list.Connections) {
		return ConnectionList{}, fmt.Errorf("the mqedge at %s is too old for this filter: upgrade it", c.addr)
	}
	found := slices.DeleteFunc(list.Connections, mismatch)
	return ConnectionList{Total: len(found), Connections: found[:min(len(found), limit)]}, nil
}

// connections sends one request, and reports whether the server confirms that it has applied the whole filter.
func (c *Client) connections(ctx context.Context, f ConnectionFilter) (list ConnectionList, filtered bool, err error) {
	q := f.query()
	if f.Limit > 0 {
		q.Set("limit", strconv.Itoa(f.Limit))
	}
	header, err := c.fetch(ctx, http.MethodGet, "/api/v1/connections?"+q.Encode(), &list.Connections)
	if err != nil {
		return ConnectionList{}, false, err
	}
	if list.Total, err = strconv.Atoi(header.Get(totalHeader)); err != nil {
		return ConnectionList{}, false, fmt.Errorf("the response of %s lacks the number of connections: is this mqedge's admin address?", c.addr)
	}
	if n, err := strconv.Atoi(header.Get(unidentifiedHeader)); err == nil {
		list.Unidentified = &n
	}
	return list, header.Get(filtersHeader) == f.applied(), nil
}
