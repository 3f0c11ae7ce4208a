package admin

import (
	"bufio"
	"encoding/json"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/mqedge/mqedge/proxy"
)

const (
	// defaultConnections is the limit of a list if the request has none.
	defaultConnections = 1000
	maxConnections     = 1_000_000

	// totalHeader has the number of connections that match. moreHeader is set if the list is incomplete.
	totalHeader = "X-Total-Count"
	moreHeader  = "X-More"
)

// ConnectionFilter selects connections. An empty field matches all of them.
type ConnectionFilter struct {
	ClientID       string
	ClientIDPrefix string // what the client id begins with
	Identity       string // in the client's certificate
	Listener       string
	Upstream       string
	Endpoint       string
	Protocol       string
	TLSVersion     string // such as 1.2, or none or unknown
	TLSCipher      string // a part of its name
	Version        string // of MQTT
	Limit          int    // of the list; 0 in a client leaves it to the server
}

// ConnectionList has up to ConnectionFilter.Limit of the connections that match.
type ConnectionList struct {
	Total       int                `json:"total"` // that match
	Connections []proxy.Connection `json:"connections"`
}

func (s *Server) connections(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	filter := ConnectionFilter{
		ClientID: q.Get("client_id"), ClientIDPrefix: q.Get("client_id_prefix"), Listener: q.Get("listener"), Upstream: q.Get("upstream"), Endpoint: q.Get("endpoint"),
		Protocol: q.Get("protocol"), TLSVersion: q.Get("tls_version"), TLSCipher: strings.ToUpper(q.Get("tls_cipher")), Version: q.Get("mqtt_version"),
		Identity: q.Get("identity"), Limit: defaultConnections,
	}
	if wrong := filter.wrong(); wrong != "" {
		fail(w, http.StatusBadRequest, wrong)
		return
	}
	if text := q.Get("limit"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 || n > maxConnections {
			fail(w, http.StatusBadRequest, fmt.Sprintf("limit %.20q: write a number from 1 to %d", text, maxConnections))
			return
		}
		filter.Limit = n
	}
	total, some := s.o.Source.Connections(filter)
	if total == 0 {
		if missing := s.unknown(filter); missing != "" {
			fail(w, http.StatusNotFound, missing)
			return
		}
	}
	w.Header().Set(totalHeader, strconv.Itoa(total))
	if total > filter.Limit {
		w.Header().Set(moreHeader, "true")
	}
	stream(w, some)
}

// wrong describes a word of the filter that no connection can have, or returns "".
func (f *ConnectionFilter) wrong() string {
	for _, c := range []struct {
		name, value string
		known       []string
	}{
		{"protocol", f.Protocol, []string{"mqtt", "mqtt_ws", "tcp", "grpc", "http"}},
		{"TLS version", f.TLSVersion, proxy.TLSVersions()},
		{"MQTT version", f.Version, []string{"3.1", "3.1.1", "5"}},
	} {
		if c.value != "" && !slices.Contains(c.known, c.value) {
			return fmt.Sprintf("there is no %s %.20q: there are %s", c.name, c.value, known(c.known))
		}
	}
	return ""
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
		fail(w, http.StatusBadRequest, "say which client to disconnect: ?client_id=X")
		return
	}
	answer(w, http.StatusOK, map[string]int{"kicked": s.o.Control.Kick(id)})
}
