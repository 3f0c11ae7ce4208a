package ws

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
)

// ErrHealthCheck is returned for the health check of a load balancer. Answer it with [AppendHealth].
var ErrHealthCheck = errors.New("the request is a load balancer's health check")

// isHealthCheck reports whether a request line asks for the health at path. HAProxy does so with OPTIONS and HTTP/1.0 by
// default.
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

// AppendHealth appends the answer to a health check, which ends the HTTP connection: 200 if clients should come here,
// else 503. The next check opens another connection, which the next process may get after an upgrade.
func AppendHealth(dst []byte, ready bool) []byte {
	status := http.StatusOK
	if !ready {
		status = http.StatusServiceUnavailable
	}
	return fmt.Appendf(dst, "HTTP/1.1 %d %s\r\nConnection: close\r\nCache-Control: no-store\r\nContent-Length: 0\r\n\r\n",
		status, http.StatusText(status))
}
