package configs

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/proxy/forwarded"
)

// CheckRequestHeader returns an error if request_headers cannot have this entry. The error does not quote the value.
func CheckRequestHeader(name, value string) error {
	_, err := forwarded.ParseRule(name, value)
	return err
}

// checkRequestHeaders checks the request_headers of a listener or a route that serves the given protocol.
func (c *checker) checkRequestHeaders(headers map[string]string, protocol, at string) {
	if len(headers) > 0 && !sendsRequests(protocol) {
		c.errorf(at, "%s", noRequests(protocol))
		return
	}
	names := slices.Sorted(maps.Keys(headers))
	for i, name := range names {
		key := namePath(at, name)
		same := slices.IndexFunc(names[:i], func(other string) bool { return forwarded.SameName(name, other) })
		switch err := CheckRequestHeader(name, headers[name]); {
		case c.failed(key):
		case err != nil:
			c.errorf(key, "%v", err)
		case same >= 0:
			c.errorf(key, "applications treat this as the same header as %s: remove one of them", names[same])
		case protocol == "grpc" && strings.EqualFold(name, "Host"):
			c.warnf(key, "has no effect on gRPC calls: set authority in the upstream instead")
		}
	}
}

// checkRewrite checks the keys with which a route changes requests of the given protocol.
func (c *checker) checkRewrite(r *Route, protocol, at string) {
	c.checkRequestHeaders(r.RequestHeaders, protocol, at+".request_headers")
	for _, key := range r.rewritingKeys() {
		if r.Refuse || r.Redirect != "" {
			c.warnf(at+"."+key, "has no effect in a route without an upstream: remove it")
		}
	}
	paths := slices.Concat(r.Path, r.ExactPath)
	switch {
	case !r.StripPath || c.failed(at+".path") || c.failed(at+".exact_path"):
	case len(paths) == 0:
		c.errorf(at+".strip_path", "the route has no path to remove: add one such as path: /emqx")
	case slices.ContainsFunc(r.Path, func(p string) bool { return strings.Contains(p, "*") }):
		c.errorf(at+".strip_path", "a path with * cannot be stripped: write a path such as /emqx, which also matches everything below it")
	}
	switch {
	case r.AddPath == "":
	case !sendsRequests(protocol):
		c.errorf(at+".add_path", "%s", noRequests(protocol))
	case strings.Contains(r.AddPath, "?"):
		c.errorf(at+".add_path", "cannot contain a query string, because requests keep their own: remove the ? and what follows it")
	}
}

// rewritingKeys returns the keys of the route that change its requests.
func (r *Route) rewritingKeys() (keys []string) {
	if r.StripPath {
		keys = append(keys, "strip_path")
	}
	if r.AddPath != "" {
		keys = append(keys, "add_path")
	}
	if len(r.RequestHeaders) > 0 {
		keys = append(keys, "request_headers")
	}
	return keys
}

func sendsRequests(protocol string) bool { return protocol != "mqtt" && protocol != "tcp" }

func noRequests(protocol string) string {
	return fmt.Sprintf("clients of protocol %s send no HTTP request: set protocol to mqtt_ws, http or grpc, or remove this key", protocol)
}
