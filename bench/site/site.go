package site

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/mqedge/mqedge/bench/endpoints"
)

// PageSize is the size of each response's body, in bytes.
const PageSize = 1 << 10

// Stats are the counters of the site.
type Stats struct {
	Connections int64 `json:"connections"` // that the proxy has opened
}

// Site is a set of listening endpoints.
type Site struct {
	*endpoints.Set

	response    []byte
	connections atomic.Int64
}

// Listen opens the addresses and serves them until Close.
func Listen(addrs ...string) (s *Site, err error) {
	const head = "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: %d\r\n\r\n"
	s = &Site{response: fmt.Appendf(nil, head+"%s", PageSize, strings.Repeat("x", PageSize))}
	if s.Set, err = endpoints.Listen(func(_ int, c net.Conn) { s.serve(c) }, addrs...); err != nil {
		return nil, fmt.Errorf("site: %w", err)
	}
	return s, nil
}

// Stats may be called at any time.
func (s *Site) Stats() Stats { return Stats{Connections: s.connections.Load()} }

// serve does not use http.Server, which would take more of the cores that it shares with the proxy.
func (s *Site) serve(c net.Conn) {
	s.connections.Add(1)
	r := bufio.NewReader(c)
	for {
		if _, err := http.ReadRequest(r); err != nil {
			return
		}
		if _, err := c.Write(s.response); err != nil {
			return
		}
	}
}
