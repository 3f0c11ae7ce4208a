// Package forwarded reads the header fields in which a load balancer names the client of an HTTP request or a gRPC call: X-Forwarded-For
// and Forwarded (RFC 7239). Package access uses these [Fields] to find the real client behind a trusted load balancer.
//
// The package also decides which header fields an endpoint gets. [Passes] keeps a client from setting fields that applications accept only
// from a proxy, and a [Rule] sets or removes a field as the operator has configured.
package forwarded

import "strings"

// Names of fields, as net/http writes them.
const (
	For    = "X-Forwarded-For" // mqedge uses it to tell endpoints the client's address.
	RealIP = "X-Real-Ip"
)

// Fields are the values of the fields that name a client, in the order of the request.
type Fields struct {
	XForwardedFor, Forwarded []string

	hasReserved bool // The request has another field that only proxies write, such as X-Real-IP.
}

// FieldsOf returns the fields of a request's header, in the form of net/http.
func FieldsOf(header map[string][]string) *Fields {
	f := new(Fields)
	for name, values := range header {
		for _, value := range values {
			f.Add(name, value)
		}
	}
	return f
}

// ShowProxy reports whether the request has any field that shows that it has passed a proxy.
func (f Fields) ShowProxy() bool { return f.hasReserved || len(f.XForwardedFor)+len(f.Forwarded) > 0 }

// Add takes note of a field of a request. It keeps the value only of X-Forwarded-For and Forwarded.
func (f *Fields) Add(name, value string) {
	switch {
	case strings.EqualFold(name, For):
		f.XForwardedFor = append(f.XForwardedFor, value)
	case strings.EqualFold(name, "Forwarded"):
		f.Forwarded = append(f.Forwarded, value)
	case Reserved(name):
		f.hasReserved = true
	}
}

// Reserved reports whether applications trust a field to come from a proxy, so that a client must not be able to set it.
// Names are compared as in [SameName].
func Reserved(name string) bool {
	return strings.EqualFold(name, "forwarded") || SameName(name, "x-forwarded") ||
		hasPrefix(name, "x-forwarded-") || hasPrefix(name, "x-real-")
}

// Passes reports whether an endpoint may get a field of a request. [Reserved] fields pass only from a trusted proxy, with two exceptions.
// X-Forwarded-For and Forwarded never pass, because mqedge names the client itself. Nor do spellings such as X_Real_IP, because proxies
// pass them on from clients unchecked.
func Passes(name string, trusted bool) bool {
	return !Reserved(name) || trusted && !strings.EqualFold(name, For) && !strings.EqualFold(name, "Forwarded") &&
		!strings.ContainsFunc(name, func(c rune) bool { return c != '-' && !isAlphanumeric(c) })
}

// SameName reports whether applications may treat two field names as equal. Case is ignored, and all punctuation counts as a
// hyphen, because CGI and its successors turn it into underscores.
func SameName(a, b string) bool { return len(a) == len(b) && hasPrefix(a, b) }

// hasPrefix compares like [SameName].
func hasPrefix(name, prefix string) bool {
	if len(name) < len(prefix) {
		return false
	}
	for i := range len(prefix) {
		if fold(name[i]) != fold(prefix[i]) {
			return false
		}
	}
	return true
}

func fold(c byte) byte {
	switch {
	case 'A' <= c && c <= 'Z':
		return c + 'a' - 'A'
	case isAlphanumeric(rune(c)):
		return c
	}
	return '-'
}

func isAlphanumeric(c rune) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9'
}
