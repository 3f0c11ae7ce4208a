package ws

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
)

// ErrHealthCheck is returned for the health check of a load balancer. Answer it with [AppendHealth].
var ErrHealthCheck = errors.New("the request is a load balancer's health check")

// isHealthCheck reports whether a request line is a GET, HEAD or OPTIONS of path. HAProxy checks with OPTIONS and HTTP/1.0 by default.
func isHealthCheck(line, path string) bool {
	parts := strings.Split(line, " ")
	if path == "" || len(parts) != 3 {
		return false
	}
	switch parts[0] {
	case http.MethodGet, http.MethodHead, http.MethodOptions:
	default:
		return false
	}
	_, target, _ := splitTarget(parts[1])
	target, _, _ = strings.Cut(target, "?")
	return target == path && isHTTP1(parts[2])
}

// AppendHealth appends the response to a health check: 200 if ready, and otherwise 503. It ends the HTTP connection, so that after an
// upgrade of mqedge the next check reaches the new process.
func AppendHealth(dst []byte, ready bool) []byte {
	status := http.StatusOK
	if !ready {
		status = http.StatusServiceUnavailable
	}
	return fmt.Appendf(dst, "HTTP/1.1 %d %s\r\nConnection: close\r\nCache-Control: no-store\r\nContent-Length: 0\r\n\r\n",
		status, http.StatusText(status))
}
