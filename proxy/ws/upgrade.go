package ws

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/proxy/forwarded"
	"github.com/mqedge/mqedge/proxy/proxyheader"
)

// MaxUpgrade is a suitable limit for [ReadRequest]. Requests are long because of cookies and tokens; EMQX accepts 4
// KiB in one field.
const MaxUpgrade = 16 << 10

// mqttProtocol is the sub-protocol of MQTT (MQTT 5.0 section 6, MQTT-6.0.0-3).
const mqttProtocol = "mqtt"

// Upgrade is a client's parsed request to use WebSocket. It is needed until an endpoint has accepted, and holds a few hundred bytes.
type Upgrade struct {
	Target    string // path and query
	Host      string
	Protocol  string           // the first offered sub-protocol that is MQTT; "" if the client offers none
	Forwarded forwarded.Fields // X-Forwarded-For and Forwarded; the endpoint does not get them
	key       string           // the client's Sec-WebSocket-Key
	fields    []field          // to be sent to the endpoint
	newTarget string           // set by Rewrite, like edits
	edits     forwarded.Edits
}

// RefusalError is returned for requests that are not valid for MQTT. Its text is one line of ASCII without anything
// that the client sent, so it can be used for [AppendRefusal].
type RefusalError struct {
	Status int // 400, 405, 426 or 431
	err    error
}

func (e *RefusalError) Error() string { return e.err.Error() }
func (e *RefusalError) Unwrap() error { return e.err }

func refused(status int, format string, args ...any) error {
	return &RefusalError{Status: status, err: fmt.Errorf(format, args...)}
}

// ReadRequest reads a client's request of at most limit bytes. It returns the bytes after the request, which are for [ReadConnect]. Errors
// other than *RefusalError come from r; io.EOF means that nothing arrived.
//
// ReadRequest is more tolerant than RFC 6455 section 4.2.1, because devices in the field cannot be changed. It stays strict wherever a
// request could hide a field or bypass a route. A client may also offer no subprotocol, although MQTT-6.0.0-3 requires one. A client that
// offers only other subprotocols is refused.
//
// A GET, HEAD or OPTIONS of healthPath returns [ErrHealthCheck], unless it is a WebSocket handshake. An empty healthPath disables that.
func ReadRequest(r io.Reader, limit int, healthPath string) (Upgrade, []byte, error) {
	h, rest, err := readHead(r, limit, func(line []byte, lineComplete bool) error {
		if lineComplete && isHealthCheck(string(line), healthPath) {
			return nil
		}
		return checkRequestLine(line, lineComplete)
	})
	switch err.(type) {
	case nil:
	case errHead:
		return Upgrade{}, nil, refused(http.StatusBadRequest, "%s", err)
	case errLimit:
		return Upgrade{}, nil, refused(http.StatusRequestHeaderFieldsTooLarge, "%s", err)
	default:
		return Upgrade{}, nil, err
	}
	if isHealthCheck(h.startLine, healthPath) && (!h.listContains("Upgrade", "websocket") || !h.has("Sec-WebSocket-Key")) {
		return Upgrade{}, nil, ErrHealthCheck
	}
	const lineComplete = true
	if err := checkRequestLine([]byte(h.startLine), lineComplete); err != nil { // The check above has skipped an upgrade at healthPath.
		return Upgrade{}, nil, err
	}
	u, err := h.upgrade()
	if err != nil {
		return Upgrade{}, nil, err
	}
	return u, rest, nil
}

// checkRequestLine refuses everything but a GET of HTTP/1, as early as possible.
func checkRequestLine(line []byte, lineComplete bool) error {
	for i, c := range line { // The method must consist of at most 16 capital letters.
		if c == ' ' && i > 0 {
			break
		}
		if c < 'A' || c > 'Z' || i == 16 {
			return refused(http.StatusBadRequest, "not an HTTP request: %w", guessClientProtocol(line))
		}
	}
	if !lineComplete {
		return nil
	}
	parts := strings.Split(string(line), " ")
	switch {
	case parts[0] == "PROXY":
		return refused(http.StatusBadRequest, "not an HTTP request: %w", proxyheader.ErrUnexpected)
	case len(parts) != 3 || !isHTTP1(parts[2]):
		return refused(http.StatusBadRequest, "WebSocket requires an HTTP/1.1 request")
	case parts[0] != http.MethodGet:
		return refused(http.StatusMethodNotAllowed, "WebSocket requires the GET method")
	}
	if _, _, ok := splitTarget(parts[1]); !ok {
		return refused(http.StatusBadRequest, "the target of the request is neither a path nor a URL")
	}
	return nil
}

// isHTTP1 also accepts HTTP/1.0, which an nginx in front sends unless it has proxy_http_version.
func isHTTP1(version string) bool { return version == "HTTP/1.1" || version == "HTTP/1.0" }

// isKnownVersion reports whether a value of Sec-WebSocket-Version means the frames of RFC 6455. Drafts 7 and 8 have the same frames, and
// EMQX accepts them. Java-WebSocket 1.3 sends 8.
func isKnownVersion(version string) bool { return version == "13" || version == "8" || version == "7" }

func (h *head) upgrade() (Upgrade, error) {
	var u Upgrade
	const bad, upgradeRequired = http.StatusBadRequest, http.StatusUpgradeRequired
	length, once := h.single("Content-Length")
	if h.has("Transfer-Encoding") || h.has("Content-Length") && (!once || length != "0") {
		return u, refused(bad, "a WebSocket upgrade request must not have a body")
	}
	var ok bool
	u.Host, ok = h.single("Host")
	host, path, _ := splitTarget(strings.Split(h.startLine, " ")[1])
	if host != "" { // The host of a URL replaces the Host field (RFC 9112 section 3.2.2), which some devices then omit.
		u.Host, ok = host, ok || !h.has("Host")
	}
	if !ok {
		return u, refused(bad, "the request must have exactly one Host header")
	}
	u.Target = path
	// The Connection field is not checked, because an nginx in front replaces it with "close" by default.
	if !h.listContains("Upgrade", "websocket") {
		return u, refused(upgradeRequired, "this listener serves MQTT over WebSocket: the request must have the header Upgrade: websocket")
	}
	if v, ok := h.single("Sec-WebSocket-Version"); !ok || !isKnownVersion(v) {
		return u, refused(upgradeRequired, "Sec-WebSocket-Version must be 13")
	}
	// The key is only hashed, so its form does not matter. Paho Java 1.1.0 encodes 15 bytes instead of 16.
	if u.key, ok = h.single("Sec-WebSocket-Key"); !ok || u.key == "" {
		return u, refused(bad, "the request must have exactly one Sec-WebSocket-Key header")
	}
	if offered := h.list("Sec-WebSocket-Protocol"); len(offered) > 0 {
		i := slices.IndexFunc(offered, isMQTT)
		if i < 0 {
			return u, refused(bad, "Sec-WebSocket-Protocol must offer mqtt")
		}
		u.Protocol = offered[i]
	}
	u.fields = h.fieldsForEndpoint()
	for _, f := range h.fields {
		u.Forwarded.Add(f.name, f.value)
	}
	return u, nil
}

// isMQTT reports whether a sub-protocol is MQTT. It accepts the standard name, the other names that EMQX accepts, and the names that
// clients for MQTT 3.1 and 3.1.1 used. CONNECT has the version, so all names mean the same. Like EMQX, it ignores case.
func isMQTT(name string) bool {
	switch strings.ToLower(name) {
	case mqttProtocol, "mqtt-v3", "mqtt-v3.1.1", "mqtt-v5", "mqttv3.1", "mqttv3.1.1":
		return true
	}
	return false
}

func (h *head) fieldsForEndpoint() []field {
	hopByHop := h.list("Connection")
	return slices.DeleteFunc(slices.Clone(h.fields), func(f field) bool {
		return isNeverForwarded(strings.ToLower(f.name)) || containsFold(hopByHop, f.name)
	})
}

// isNeverForwarded reports whether a field, in lower case, is kept from the endpoint: because it is hop-by-hop (RFC 9110 section 7.6.1),
// because AppendRequest writes it, or because it could fake the client's address. EMQX trusts the leftmost X-Forwarded-For.
func isNeverForwarded(name string) bool {
	switch name {
	case "host", "connection", "upgrade", "keep-alive", "te", "trailer", "transfer-encoding", "content-length",
		"proxy-connection", "proxy-authorization", "expect":
		return true
	}
	return strings.HasPrefix(name, "sec-websocket-") || forwarded.Reserved(name)
}

// guessClientProtocol is like guessProtocol, but also detects a PROXY v2 header, which only the client's side can send.
func guessClientProtocol(b []byte) error {
	if b[0] == '\r' {
		return proxyheader.ErrUnexpected
	}
	return guessProtocol(b)
}

// guessProtocol describes what a stream that is not HTTP seems to be, to help operators.
func guessProtocol(b []byte) error {
	switch {
	case b[0] == 0x10:
		return errors.New("it looks like MQTT without WebSocket")
	case b[0] == 0x15, b[0] == 0x16:
		return errors.New("it looks like TLS")
	}
	return fmt.Errorf("it begins with %#02x", b[0])
}
