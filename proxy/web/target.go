package web

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
)

var errTarget = errors.New("the target of the request is neither a path nor a URL")

// Target returns the path and the query of a request exactly as the client has encoded them. If the target is an absolute URL, the scheme
// and the host are removed (RFC 9112 section 3.2.2). Any other target is returned as it is.
func Target(r *http.Request) string {
	target := r.RequestURI
	if strings.HasPrefix(target, "/") || r.URL.Host == "" || r.URL.Opaque != "" {
		return target
	}
	_, rest, _ := strings.Cut(target, "://")
	if end := strings.IndexAny(rest, "/?"); end >= 0 {
		return "/" + strings.TrimPrefix(rest[end:], "/")
	}
	return "/"
}

// urlOf returns a URL without a host, for which net/http sends exactly this target. It uses Opaque, because net/http would re-encode a
// parsed path that has characters such as |, and decode %2F at the same time.
func urlOf(target string) *url.URL {
	path, query, hasQuery := strings.Cut(target, "?")
	u := &url.URL{Scheme: "http", Opaque: path, RawQuery: query, ForceQuery: hasQuery} // Never https: the dialler adds TLS.
	if strings.HasPrefix(path, "//") {
		// net/http would put the scheme in front of such an opaque path. As a raw path it must be valid, so characters that RFC 3986
		// forbids are encoded here, and only these.
		u.Opaque, u.RawPath = "", encodeInvalid(path)
		u.Path, _ = url.PathUnescape(u.RawPath) // net/http has refused invalid escapes
	}
	return u
}

func encodeInvalid(path string) string {
	var b strings.Builder
	for _, c := range []byte(path) {
		if c <= ' ' || c >= 0x7f || strings.IndexByte("\"#<>\\^`{|}", c) >= 0 {
			fmt.Fprintf(&b, "%%%02X", c)
		} else {
			b.WriteByte(c)
		}
	}
	return b.String()
}
