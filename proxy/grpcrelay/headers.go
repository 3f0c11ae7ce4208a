package grpcrelay

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/proxy/forwarded"
)

// Header is a decoded HTTP/2 header block of a request, a response or trailers. Its header fields never change, so all connections of a
// [Group] can share one Header for a block that is received repeatedly.
type Header struct {
	method, path, authority string
	fields                  []hpack.HeaderField // without pseudo-header and hop-by-hop fields
	timeout                 time.Duration       // from grpc-timeout
	hasTimeout              bool
	status                  int // HTTP status
	grpcStatus              int // -1 if absent
	grpcMessage             string
	contentLength           int64 // -1 if absent
	isGRPC                  bool  // from content-type
	acceptsCompression      bool  // from grpc-accept-encoding

	size                int    // The size of all fields, as in RFC 7541 section 4.1.
	pseudoBits          uint8  // The pseudo-header fields that are present: pseudoMethod and so on.
	hasRegularField     bool   // not a pseudo-header
	hasProxyFields      bool   // such as x-forwarded-for
	shared              bool   // the block repeats, so its encoding is worth caching
	tooLarge            bool   // It exceeds Options.MaxHeaderList, and the excess fields were dropped.
	malformed           string // why the block is malformed, or ""
	unsupported         string // why a well-formed request cannot be served, or ""
	buffering           buffering
	needsResponseHeader bool // caches the result of Options.NeedsHeader, once buffering is known
}

// buffering caches the result of Options.Buffered.
type buffering uint8

const (
	bufferingUnknown buffering = iota
	bufferingNo
	bufferingYes
)

const (
	pseudoMethod = 1 << iota
	pseudoScheme
	pseudoPath
	pseudoAuthority
	pseudoStatus

	pseudoNeeded  = pseudoMethod | pseudoScheme | pseudoPath
	pseudoRequest = pseudoNeeded | pseudoAuthority
)

// NewHeader makes a header for [Provider.Call], which may be used for any number of calls. Names must be lower case, and
// the values of -bin fields must be in base64.
func NewHeader(path string, fields ...hpack.HeaderField) *Header {
	h := &Header{method: "POST", path: path, contentLength: unknownLength, grpcStatus: noGRPCStatus, isGRPC: true, shared: true}
	if !hasField(fields, "content-type") {
		h.fields = append(h.fields, hpack.HeaderField{Name: "content-type", Value: grpcContent})
	}
	h.fields = append(h.fields, fields...)
	return h
}

const grpcContent = "application/grpc"

const unknownLength = -1 // No content-length.

const noGRPCStatus = -1

func (h *Header) hasGRPCStatus() bool { return h.grpcStatus >= 0 }

// Path returns the method: /package.Service/Method.
func (h *Header) Path() string { return h.path }

// Value returns the first value of a field, or "". The name must be lower case.
func (h *Header) Value(name string) string {
	for i := range h.fields {
		if h.fields[i].Name == name {
			return h.fields[i].Value
		}
	}
	return ""
}

func hasField(fields []hpack.HeaderField, name string) bool {
	return slices.ContainsFunc(fields, func(f hpack.HeaderField) bool { return f.Name == name })
}

// add validates and parses a decoded field: RFC 9113, sections 8.2 and 8.3.
func (h *Header) add(f hpack.HeaderField) {
	if strings.HasPrefix(f.Name, ":") {
		h.addPseudo(f)
		return
	}
	h.hasRegularField = true
	f.Value = strings.Trim(f.Value, " \t") // RFC 9113 forbids this space, but gRPC libraries send it, for example in grpc-message
	if !validName(f.Name) || !validValue(f.Value) {
		h.malformed = "a header field has invalid characters"
		return
	}
	switch f.Name {
	case "connection", "keep-alive", "proxy-connection", "transfer-encoding", "upgrade":
		h.malformed = "a header field is connection-specific"
		return
	case "te":
		if f.Value != "trailers" {
			h.malformed = "the te header field has a value other than trailers"
		}
		return // hop-by-hop: the encoder adds its own
	case "host":
		if h.authority == "" {
			h.authority = f.Value
		}
		return
	case "content-length":
		n, err := strconv.ParseUint(f.Value, 10, 62)
		if err != nil || h.contentLength >= 0 && h.contentLength != int64(n) {
			h.malformed = "content-length is not a single number"
			return
		}
		h.contentLength = int64(n)
		return // not forwarded, as DATA frames have lengths
	case "grpc-timeout":
		d, ok := parseTimeout(f.Value)
		if !ok {
			h.unsupported = "grpc-timeout is not a duration"
		}
		h.timeout, h.hasTimeout = d, true
		return // the encoder sends the time that is left
	case "content-type":
		h.isGRPC = isGRPC(f.Value)
	case "grpc-accept-encoding":
		h.acceptsCompression = f.Value != "" && f.Value != "identity"
	case "grpc-status":
		n, err := strconv.ParseUint(f.Value, 10, 16)
		if err != nil || n > lastCode {
			n = uint64(codes.Unknown)
			f.Value = codeText(codes.Unknown)
		}
		h.grpcStatus = int(n)
	case "grpc-message":
		h.grpcMessage = f.Value
	}
	h.hasProxyFields = h.hasProxyFields || forwarded.Reserved(f.Name)
	h.fields = append(h.fields, f)
}

func (h *Header) addPseudo(f hpack.HeaderField) {
	var bit uint8
	switch f.Name {
	case ":method":
		bit, h.method = pseudoMethod, f.Value
	case ":scheme":
		bit = pseudoScheme
	case ":path":
		bit, h.path = pseudoPath, f.Value
	case ":authority":
		bit, h.authority = pseudoAuthority, f.Value
	case ":status":
		n, err := strconv.ParseUint(f.Value, 10, 16)
		if err != nil || n < 100 || n > 999 {
			h.malformed = ":status is not a number of three digits"
		}
		bit, h.status = pseudoStatus, int(n)
	default:
		h.malformed = "unknown pseudo-header field"
		return
	}
	switch {
	case h.pseudoBits&bit != 0:
		h.malformed = "a pseudo-header field is repeated"
	case h.hasRegularField:
		h.malformed = "a pseudo-header field follows a regular one"
	case !validValue(f.Value):
		h.malformed = "a pseudo-header field has invalid characters"
	}
	h.pseudoBits |= bit
}

// requestError returns why a request is malformed, or "".
func (h *Header) requestError() string {
	switch {
	case h.malformed != "":
		return h.malformed
	case h.tooLarge:
		return "" // the missing fields may have been truncated
	case h.pseudoBits&^pseudoRequest != 0:
		return "a request has a pseudo-header field that is valid only in responses"
	case h.pseudoBits&pseudoNeeded != pseudoNeeded || h.path == "":
		return "a request lacks :method, :scheme or :path"
	}
	return ""
}

func isGRPC(contentType string) bool {
	rest, ok := strings.CutPrefix(contentType, grpcContent)
	return ok && (rest == "" || rest[0] == '+' || rest[0] == ';')
}

// validName implements RFC 9113, section 8.2.1.
func validName(s string) bool {
	for i := range len(s) {
		c := s[i]
		if c <= ' ' || c >= 0x7f || c == ':' || 'A' <= c && c <= 'Z' {
			return false
		}
	}
	return s != ""
}

func validValue(s string) bool {
	if s == "" {
		return true
	}
	if first, last := s[0], s[len(s)-1]; first == ' ' || first == '\t' || last == ' ' || last == '\t' {
		return false
	}
	return !strings.ContainsAny(s, "\x00\r\n")
}

// parseTimeout parses grpc-timeout: at most eight digits and a unit.
func parseTimeout(s string) (time.Duration, bool) {
	if len(s) < 2 || len(s) > 9 {
		return 0, false
	}
	n, err := strconv.ParseUint(s[:len(s)-1], 10, 32)
	if err != nil {
		return 0, false
	}
	unit := time.Duration(0)
	switch s[len(s)-1] {
	case 'H':
		unit = time.Hour
	case 'M':
		unit = time.Minute
	case 'S':
		unit = time.Second
	case 'm':
		unit = time.Millisecond
	case 'u':
		unit = time.Microsecond
	case 'n':
		unit = time.Nanosecond
	default:
		return 0, false
	}
	const longest = 1 << 20 * time.Second // 12 days are as good as unlimited
	if n > uint64(longest/unit) {
		return longest, true
	}
	return time.Duration(n) * unit, true
}

// appendTimeout encodes d as grpc-timeout in at most eight digits, rounded down. It is at least 1 µs.
func appendTimeout(b []byte, d time.Duration) []byte {
	switch {
	case d < time.Millisecond:
		return append(strconv.AppendInt(b, max(int64(d/time.Microsecond), 1), 10), 'u')
	case d < 99999999*time.Millisecond:
		return append(strconv.AppendInt(b, int64(d/time.Millisecond), 10), 'm')
	}
	return append(strconv.AppendInt(b, int64(d/time.Second), 10), 'S')
}
