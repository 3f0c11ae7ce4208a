package ws

import (
	"crypto/fips140"
	"crypto/rand"
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"strconv"

	"github.com/mqedge/mqedge/proxy/forwarded"
)

// This file is mainly about the HTTP responses of the WebSocket handshake: it writes mqedge's response, and checks an endpoint's.

// maxResponseHead limits the head of an endpoint's response, in bytes.
const maxResponseHead = 16 << 10

// StatusError is returned if an endpoint refused an upgrade.
type StatusError struct{ Status int }

func (e *StatusError) Error() string {
	text := fmt.Sprintf("the endpoint answered the WebSocket upgrade with %d %s", e.Status, http.StatusText(e.Status))
	switch e.Status {
	case http.StatusBadRequest:
		return text + ": check the subprotocols that its WebSocket listener supports"
	case http.StatusNotFound:
		return text + ": the client's path does not match the path of the endpoint's WebSocket listener"
	}
	return text
}

// AppendAccept appends the response that accepts the upgrade (RFC 6455 section 4.2.2).
func (u *Upgrade) AppendAccept(dst []byte) []byte {
	dst = append(dst, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"...)
	dst = appendField(dst, "Sec-WebSocket-Accept", acceptValue(u.key))
	if u.Protocol != "" { // A client closes the connection if it gets a subprotocol that it did not offer (RFC 6455 section 4.1)
		dst = appendField(dst, "Sec-WebSocket-Protocol", u.Protocol)
	}
	return append(dst, "\r\n"...)
}

// AppendRefusal appends a response that refuses an upgrade and ends the HTTP connection. text must be one line of ASCII.
func AppendRefusal(dst []byte, status int, text string) []byte {
	dst = fmt.Appendf(dst, "HTTP/1.1 %d %s\r\n", status, http.StatusText(status))
	switch status {
	case http.StatusUpgradeRequired: // RFC 9110 section 15.5.22, RFC 6455 section 4.2.2
		dst = append(dst, "Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\nConnection: Upgrade, close\r\n"...)
	case http.StatusMethodNotAllowed: // RFC 9110 section 15.5.6
		dst = append(dst, "Allow: GET\r\nConnection: close\r\n"...)
	default:
		dst = append(dst, "Connection: close\r\n"...)
	}
	return fmt.Appendf(dst, "Content-Type: text/plain\r\nContent-Length: %d\r\n\r\n%s\n", len(text)+1, text)
}

// NewKey returns a random Sec-WebSocket-Key for one call of [Upgrade.AppendRequest].
func NewKey() string {
	var b [16]byte
	rand.Read(b[:])
	return base64.StdEncoding.EncodeToString(b[:])
}

// Rewrite sets the target and the header edits for the upgrade request to the endpoint. If target is "", the client's target is kept.
func (u *Upgrade) Rewrite(target string, edits forwarded.Edits) { u.newTarget, u.edits = target, edits }

// ReadAccepted reads an endpoint's response to a request with key, and checks it according to RFC 6455 section 4.1. It returns the bytes
// after the response, which are for [ReadConnack] or the client. It returns a *StatusError if the endpoint refused.
func ReadAccepted(r io.Reader, key string) ([]byte, error) {
	h, rest, err := readHead(r, maxResponseHead, checkStatusLine)
	switch err.(type) {
	case nil:
	case errHead, errLimit:
		return nil, invalidResponse("%w", err)
	default:
		return nil, err
	}
	if !h.listContains("Upgrade", "websocket") || !h.listContains("Connection", "upgrade") {
		return nil, invalidResponse("it does not upgrade the connection to WebSocket")
	}
	if a, ok := h.single("Sec-WebSocket-Accept"); !ok || a != acceptValue(key) {
		return nil, invalidResponse("Sec-WebSocket-Accept does not match the key")
	}
	if h.has("Sec-WebSocket-Extensions") {
		return nil, invalidResponse("it selects extensions that were not offered")
	}
	if p, ok := h.single("Sec-WebSocket-Protocol"); !ok || p != mqttProtocol { // MQTT-6.0.0-4
		return nil, invalidResponse("the sub-protocol is not %s", mqttProtocol)
	}
	return rest, nil
}

func checkStatusLine(line []byte, lineComplete bool) error {
	const version = "HTTP/1.1 "
	n := min(len(line), len(version))
	if string(line[:n]) != version[:n] {
		return invalidResponse("not HTTP/1.1: %w", guessProtocol(line))
	}
	if !lineComplete {
		return nil
	}
	line = line[n:]
	status := 0
	if len(line) == 3 || len(line) > 3 && line[3] == ' ' {
		status, _ = strconv.Atoi(string(line[:3]))
	}
	switch {
	case status < 100:
		return invalidResponse("no HTTP status")
	case status != http.StatusSwitchingProtocols:
		return &StatusError{Status: status}
	}
	return nil
}

func invalidResponse(format string, args ...any) error {
	return fmt.Errorf("invalid response from the endpoint to the WebSocket upgrade: "+format, args...)
}

// acceptValue returns the value of Sec-WebSocket-Accept for a key (RFC 6455 section 4.2.2, item 5.4).
func acceptValue(key string) string {
	// SHA-1 panics with GODEBUG=fips140=only. The handshake does not use it for security.
	var sum [sha1.Size]byte
	fips140.WithoutEnforcement(func() { sum = sha1.Sum([]byte(key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11")) })
	return base64.StdEncoding.EncodeToString(sum[:])
}

func appendField(dst []byte, name, value string) []byte {
	dst = append(dst, name...)
	dst = append(dst, ": "...)
	dst = append(dst, value...)
	return append(dst, "\r\n"...)
}
