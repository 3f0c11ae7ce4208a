package access

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// maxInterpretations bounds the work for one path. The paths of real clients have only a few.
const maxInterpretations = 32

var (
	errPath      = fmt.Errorf("%w: different servers would interpret its path differently", ErrBadRequest)
	errAboveRoot = fmt.Errorf("%w: its path leads above the root", ErrBadRequest)
)

// interpretation is one way in which a web server may normalise and decode a request's path. Servers differ in that, so the routes are
// checked against every interpretation. Otherwise a path such as /public/..;/admin could bypass the route for /admin.
type interpretation struct {
	path        string
	dotsRemoved bool // Dot segments were removed, and then repeated slashes.
}

// optionalSteps are the normalisations that only some servers apply, in the order in which they apply them. Each returns a path that is
// still percent-encoded, so that nothing is decoded twice.
var optionalSteps = [...]func(string) string{
	cutFragment,          // nginx, Cowboy
	decodeDots,           // most, but not Python's urljoin
	decodeSlashes,        // nginx, Go
	backslashesToSlashes, // the URL standard of WHATWG, IIS
	cutAuthority,         // applications that parse the target as a relative URL
	cutParameters,        // Java's servlet containers
	mergeSlashes,         // nginx, Go
}

// interpretationsOf returns the normalised path of a request target: decoded, and without repeated slashes and dot segments.
// all has the interpretations of every known server. It is nil for a plain path, which has nothing to normalise.
func interpretationsOf(target string) (normalised string, all []interpretation, err error) {
	raw, _, _ := strings.Cut(target, "?")
	if !strings.ContainsAny(raw, `%\;#`) && !strings.Contains(raw, "//") && !strings.Contains(raw, "/.") {
		return raw, nil, nil
	}
	if strings.Contains(raw, "%00") { // servers written in C end the path there
		return "", nil, errPath
	}
	paths := []string{raw}
	for _, step := range optionalSteps {
		for _, p := range paths { // The range does not include the paths that this step appends.
			if next := step(p); !slices.Contains(paths, next) {
				paths = append(paths, next)
			}
		}
		if len(paths) > maxInterpretations {
			return "", nil, errPath
		}
	}
	for _, p := range paths {
		all = append(all, interpretation{path: decode(p)})
		if kept := keepEscapedSlashes(p); kept != p {
			all = append(all, interpretation{path: decode(kept)})
		}
		if withoutDots := removeDots(p); withoutDots != p {
			all = append(all, interpretation{path: decode(withoutDots)}, interpretation{path: decode(mergeSlashes(withoutDots)), dotsRemoved: true})
		}
	}
	return removeDots(mergeSlashes(decode(raw))), all, nil
}

// climbsAboveRoot reports whether the path in a target has more ".." segments than directories to leave. nginx refuses such a
// request, and applications behind it may rely on that.
func climbsAboveRoot(target string) bool {
	raw, _, _ := strings.Cut(target, "?")
	if !strings.ContainsAny(raw, ".%") {
		return false
	}
	depth := 0
	for segment := range strings.SplitSeq(decode(cutFragment(raw)), "/") {
		switch segment {
		case "", ".":
		case "..":
			if depth--; depth < 0 {
				return true
			}
		default:
			depth++
		}
	}
	return false
}

// toggleSlash adds a slash to the end of a path, or removes the one that is there.
func toggleSlash(p string) string {
	if short, found := strings.CutSuffix(p, "/"); found {
		return short
	}
	return p + "/"
}

func cutFragment(p string) string {
	p, _, _ = strings.Cut(p, "#")
	return p
}

func decodeDots(p string) string    { return decodeOnly(p, ".") }
func decodeSlashes(p string) string { return decodeOnly(p, `/\`) }

// keepEscapedSlashes protects %2F from being decoded. For Cowboy and HAProxy it does not separate segments, so /a%2Fb is not below /a.
func keepEscapedSlashes(p string) string {
	return strings.ReplaceAll(strings.ReplaceAll(p, "%2F", "%252F"), "%2f", "%252f")
}

func backslashesToSlashes(p string) string { return strings.ReplaceAll(p, `\`, "/") }

// cutAuthority turns //a/b into /b, because a is taken for a host.
func cutAuthority(p string) string {
	if !strings.HasPrefix(p, "//") {
		return p
	}
	_, rest, _ := strings.Cut(strings.TrimLeft(p, "/"), "/")
	return "/" + rest
}

// cutParameters turns /a;x/b into /a/b.
func cutParameters(p string) string {
	if !strings.Contains(p, ";") {
		return p
	}
	segments := strings.Split(p, "/")
	for i, s := range segments {
		segments[i], _, _ = strings.Cut(s, ";")
	}
	return strings.Join(segments, "/")
}

func mergeSlashes(p string) string {
	for strings.Contains(p, "//") {
		p = strings.ReplaceAll(p, "//", "/")
	}
	return p
}

// removeDots removes dot segments as in RFC 3986 section 5.2.4, where empty segments count like others.
func removeDots(p string) string {
	if !strings.HasPrefix(p, "/") || !strings.Contains(p, "/.") {
		return p
	}
	segments := strings.Split(p[1:], "/")
	var out []string
	for i, s := range segments {
		if s != "." && s != ".." {
			out = append(out, s)
			continue
		}
		if s == ".." && len(out) > 0 {
			out = out[:len(out)-1]
		}
		if i == len(segments)-1 {
			out = append(out, "")
		}
	}
	return "/" + strings.Join(out, "/")
}

func decode(p string) string { return decodeOnly(p, "") }

// decodeOnly decodes the escapes of some characters, or of all if chars is empty. Unlike url.PathUnescape it leaves an invalid
// escape as it is, as lenient servers do.
func decodeOnly(p, chars string) string {
	if !strings.Contains(p, "%") {
		return p
	}
	out := make([]byte, 0, len(p))
	for i := 0; i < len(p); i++ {
		c := p[i]
		if c == '%' && i+2 < len(p) {
			if n, err := strconv.ParseUint(p[i+1:i+3], 16, 8); err == nil && (chars == "" || strings.IndexByte(chars, byte(n)) >= 0) {
				c, i = byte(n), i+2
			}
		}
		out = append(out, c)
	}
	return string(out)
}
