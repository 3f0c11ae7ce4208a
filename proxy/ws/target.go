package ws

import (
	"strings"
	"unicode"
)

// splitTarget splits the target of an HTTP request, which is a path or an absolute URL (RFC 9112 section 3.2). host includes the port, and
// is "" for a path. path includes the query. ok is false for any other target.
//
// The query may have bytes beyond ASCII, because Paho Python and Paho C do not percent-encode the target, and no route reads the query. A
// "#" and all that follows it is dropped, as EMQX does, so that the routes and the endpoint see the same path.
func splitTarget(target string) (host, path string, ok bool) {
	if strings.ContainsFunc(target, isSpaceOrControl) {
		return "", "", false
	}
	target, _, _ = strings.Cut(target, "#")
	if beforeQuery, _, _ := strings.Cut(target, "?"); strings.ContainsFunc(beforeQuery, isBeyondASCII) {
		return "", "", false
	}
	if strings.HasPrefix(target, "/") {
		return "", target, true
	}
	scheme, rest, found := strings.Cut(target, "://")
	if !found || !containsFold([]string{"http", "https", "ws", "wss"}, scheme) {
		return "", "", false
	}
	end := strings.IndexAny(rest, "/?")
	if end < 0 {
		end = len(rest)
	}
	host, path = rest[:end], rest[end:]
	host = host[strings.LastIndexByte(host, '@')+1:] // a user name is not part of Host
	if !strings.HasPrefix(path, "/") {
		path = "/" + path
	}
	return host, path, host != ""
}

func isSpaceOrControl(r rune) bool { return r <= ' ' || r == 0x7f }
func isBeyondASCII(r rune) bool    { return r > unicode.MaxASCII }
