package access

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/mqedge/mqedge/proxy/forwarded"
	"github.com/mqedge/mqedge/proxy/route"
)

var errCannotRewrite = fmt.Errorf("%w: its route rewrites the path, so the path must begin exactly with the route's prefix and contain no . or .. segments", ErrBadRequest)

// Rewrite is how a route changes its requests.
type Rewrite struct {
	Headers []forwarded.Rule // in place of [Policy.Headers]
	// StripPrefixes are decoded paths without a slash at the end. The longest one that a path begins with is removed from it.
	StripPrefixes []string
	StripExact    *route.Patterns // decoded paths that are removed as a whole; nil = none
	AddPath       string          // percent-encoded; prepended to the path after stripping
}

// Outgoing has the changes to make to a request before it is forwarded. Its zero value changes nothing.
type Outgoing struct {
	Edits  forwarded.Edits
	Target string // the new path and query; "" = unchanged
	// AddSlash is the URL of a redirect that adds a slash, or "". A route that strips /emqx redirects /emqx to /emqx/. Otherwise a
	// browser would resolve relative links outside the route.
	AddSlash string

	stripped, added string // The removed and the added prefix: percent-encoded, without a trailing slash.
}

// rewrite sets d.Outgoing for a request whose route leads to an upstream.
func (p *Policy[U]) rewrite(d *Decision[U], r *Request) (err error) {
	rules := p.Headers
	if w := d.Choice.Rewrite; w != nil {
		rules = w.Headers
		if d.Outgoing, err = w.changePath(r.Target); err != nil {
			return err
		}
	}
	d.Outgoing.Edits = d.Client.headerEdits(rules, r)
	return nil
}

// changePath strips and adds the route's prefixes. It works on the encoded path, so that escapes such as %2F stay as they are.
func (w *Rewrite) changePath(target string) (Outgoing, error) {
	strips := len(w.StripPrefixes) > 0 || w.StripExact != nil
	if !strips && w.AddPath == "" || !strings.HasPrefix(target, "/") {
		return Outgoing{}, nil
	}
	path, _, _ := strings.Cut(target, "?")
	query := target[len(path):]
	rest, matched := path, false // rest is the path after stripping.
	exact := w.StripExact != nil && w.StripExact.Match(decode(path))
	if exact {
		rest, matched = "", true
	}
	for _, prefix := range w.StripPrefixes {
		if after, ok := cutSegments(path, prefix); ok && len(after) <= len(rest) {
			rest, matched = after, true
		}
	}
	o := Outgoing{stripped: strings.TrimSuffix(path[:len(path)-len(rest)], "/"), added: strings.TrimSuffix(w.AddPath, "/")}
	if rest != "" {
		rest = "/" + strings.TrimLeft(rest, "/")
	}
	if strips && !matched || leavesRoot(rest) {
		return Outgoing{}, errCannotRewrite
	}
	needsTrailingSlash := w.AddPath == "" || strings.HasSuffix(w.AddPath, "/")
	if rest == "" && needsTrailingSlash {
		rest = "/"
		if !exact {
			o.AddSlash = path + "/" + query
		}
	}
	o.Target = o.added + rest + query
	return o, nil
}

// cutSegments returns what follows a decoded prefix in an encoded path, if the path begins with the segments of that prefix.
func cutSegments(path, prefix string) (rest string, ok bool) {
	end := 0
	for range strings.Count(prefix, "/") {
		if end == len(path) {
			return "", false
		}
		segment, _, _ := strings.Cut(path[end+1:], "/")
		end += 1 + len(segment)
	}
	return path[end:], decode(path[:end]) == prefix
}

// leavesRoot reports whether any known web server could read "." or ".." segments, or a leading //host, in a stripped path. The routes have
// checked only the path with its prefix, so such a request could reach a path that they do not allow.
func leavesRoot(path string) bool {
	_, all, err := interpretationsOf(path)
	return err != nil || slices.ContainsFunc(all, func(r interpretation) bool { return r.dotsRemoved || strings.HasPrefix(r.path, "//") })
}

// Location undoes the route's path change in a response's Location header. public is the host that the client has asked for. internal lists
// the endpoint's own names. The client may be unable to reach them, so such a URL loses its host. URLs of other hosts are unchanged.
func (o *Outgoing) Location(location, public string, internal ...string) string {
	u, err := url.Parse(location)
	if o.Target == "" || err != nil || u.Opaque != "" || u.User != nil {
		return location
	}
	origin, rest := "", location
	if u.Host != "" {
		_, rest, _ = strings.Cut(location, "//")
		rest = rest[strings.IndexAny(rest+"/", "/?#"):]
		switch {
		case strings.EqualFold(u.Host, public):
			origin = location[:len(location)-len(rest)]
		case !slices.ContainsFunc(internal, func(host string) bool { return strings.EqualFold(u.Host, host) }):
			return location
		}
		rest = "/" + strings.TrimPrefix(rest, "/")
	}
	if after, ok := cutPath(rest, o.added); ok && strings.HasPrefix(rest, "/") {
		// If the route only strips a prefix, the application may know that prefix and have included it. Do not add it twice.
		onlyStrips := o.stripped != "" && o.added == ""
		if _, hasPrefix := cutPath(rest, o.stripped); !onlyStrips || !hasPrefix {
			rest = o.stripped + after
		}
		// A browser would read // or /\ as the start of a host name.
		if rest = "/" + strings.TrimPrefix(rest, "/"); !strings.HasPrefix(rest, "//") && !strings.HasPrefix(rest, `/\`) {
			return origin + rest
		}
	}
	return location
}

// cutPath returns what follows a prefix in a reference, if the prefix ends where a segment does.
func cutPath(reference, prefix string) (string, bool) {
	rest, ok := strings.CutPrefix(reference, prefix)
	return rest, ok && (rest == "" || strings.IndexByte("/?#", rest[0]) >= 0)
}

// headerEdits expands the variables in the header rules for a request of the client.
func (c *Client) headerEdits(rules []forwarded.Rule, r *Request) forwarded.Edits {
	if r.Target == "" { // The protocol has no header fields.
		return nil
	}
	var edits forwarded.Edits
	for _, rule := range rules {
		edits = append(edits, rule.Expand(func(v forwarded.Variable) string { return c.variable(v, r) }))
	}
	return edits
}

// variable returns the value of a variable for a request of the client.
func (c *Client) variable(v forwarded.Variable, r *Request) string {
	peer := c.peer
	switch v {
	case forwarded.RemoteAddr:
		return c.AddrForEndpoint().Addr().WithZone("").String()
	case forwarded.RemotePort:
		if port := c.Addr().Port(); port != 0 { // Load balancers rarely forward the port.
			return strconv.Itoa(int(port))
		}
	case forwarded.ServerAddr:
		return peer.localAddr().Addr().WithZone("").String()
	case forwarded.ServerPort:
		return strconv.Itoa(int(peer.localAddr().Port()))
	case forwarded.Scheme:
		return c.Scheme()
	case forwarded.Host:
		host, _ := hostOf(r.Host) // an ambiguous host is left out
		if host = route.HostName(host); strings.Contains(host, ":") {
			return "[" + host + "]"
		}
		return host
	case forwarded.HTTPHost:
		return r.Host
	case forwarded.RequestURI:
		return r.Target
	case forwarded.ForwardedFor:
		return c.ForwardedFor()
	case forwarded.TLSServerName:
		return c.ServerName()
	case forwarded.TLSVersion:
		return peer.connInfo.TLS.Version
	case forwarded.TLSCipher:
		return peer.connInfo.TLS.Cipher
	case forwarded.TLSVerified:
		if peer.connInfo.TLS.Verified {
			return "SUCCESS"
		}
		return "NONE"
	case forwarded.TLSCommonName:
		return c.CommonName()
	}
	return ""
}
