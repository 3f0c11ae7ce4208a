package forwarded

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// Variable is something about a client or its request that the value of a [Rule] can contain.
type Variable string

// The variables have the names that nginx gives them.
const (
	RemoteAddr    Variable = "remote_addr"
	RemotePort    Variable = "remote_port"
	ServerAddr    Variable = "server_addr"
	ServerPort    Variable = "server_port"
	Scheme        Variable = "scheme"
	Host          Variable = "host"
	HTTPHost      Variable = "http_host"
	RequestURI    Variable = "request_uri"
	ForwardedFor  Variable = "proxy_add_x_forwarded_for"
	TLSServerName Variable = "ssl_server_name"
	TLSVersion    Variable = "ssl_protocol"
	TLSCipher     Variable = "ssl_cipher"
	TLSVerified   Variable = "ssl_client_verify"
	TLSCommonName Variable = "ssl_client_s_dn_cn"
)

func variables() []Variable {
	return []Variable{
		RemoteAddr, RemotePort, ServerAddr, ServerPort, Scheme, Host, HTTPHost, RequestURI, ForwardedFor,
		TLSServerName, TLSVersion, TLSCipher, TLSVerified, TLSCommonName,
	}
}

// Rule sets or removes one header field of the requests for an endpoint.
type Rule struct {
	name  string
	parts []part
}

// part is a literal text and the variable that follows it. Either may be empty.
type part struct {
	text     string
	variable Variable
}

// ParseRule returns the rule that sets a field to value. The value may contain $variables, and $$ stands for $. An empty value removes the
// field. Errors do not quote the value, which may be a secret.
func ParseRule(name, value string) (Rule, error) {
	switch {
	case !httpguts.ValidHeaderFieldName(name):
		return Rule{}, errors.New("this is not a valid header name: write a name such as X-Real-IP")
	case belongsToProtocol(name):
		return Rule{}, errors.New("this header belongs to the protocol, and mqedge handles it itself: remove it")
	case value == "" && strings.EqualFold(name, "Host"):
		return Rule{}, errors.New("every request needs a Host header: set a value, or remove this entry to forward the client's Host")
	case !httpguts.ValidHeaderFieldValue(value):
		return Rule{}, errors.New("the value contains a control character: remove it")
	}
	r := Rule{name: name}
	for value != "" {
		text, rest, found := strings.Cut(value, "$")
		if !found {
			r.parts = append(r.parts, part{text: text})
			break
		}
		if after, escaped := strings.CutPrefix(rest, "$"); escaped {
			r.parts, value = append(r.parts, part{text: text + "$"}), after
			continue
		}
		value = strings.TrimLeftFunc(rest, func(c rune) bool { return c == '_' || isAlphanumeric(c) })
		v := Variable(rest[:len(rest)-len(value)])
		if !slices.Contains(variables(), v) {
			return Rule{}, fmt.Errorf("the value contains an unknown variable: write $$ for a dollar sign, or use one of %s", variableList())
		}
		r.parts = append(r.parts, part{text, v})
	}
	return r, nil
}

// ParseRules returns the rules for maps from names to values. A field in a later map replaces the same field in an earlier one.
func ParseRules(layers ...map[string]string) ([]Rule, error) {
	var rules []Rule
	for _, layer := range layers {
		for _, name := range slices.Sorted(maps.Keys(layer)) {
			r, err := ParseRule(name, layer[name])
			if err != nil {
				return nil, fmt.Errorf("header %s: %w", name, err)
			}
			rules = append(slices.DeleteFunc(rules, func(earlier Rule) bool { return SameName(earlier.name, name) }), r)
		}
	}
	return rules, nil
}

// MayBeSecret reports whether the value has literal letters or digits, and not only variables and punctuation.
func (r Rule) MayBeSecret() bool {
	return slices.ContainsFunc(r.parts, func(p part) bool { return strings.ContainsFunc(p.text, isAlphanumeric) })
}

// Constant returns the edit of the rule, and whether it is the same for all requests. If not, only edit.Name is valid.
func (r Rule) Constant() (edit Edit, constant bool) {
	constant = !slices.ContainsFunc(r.parts, func(p part) bool { return p.variable != "" })
	return r.Expand(func(Variable) string { return "" }), constant
}

// Expand returns the edit for one request. Clients choose the values of some variables, so control characters in them are
// percent-encoded.
func (r Rule) Expand(valueOf func(Variable) string) Edit {
	var b []byte
	for _, p := range r.parts {
		b = append(b, p.text...)
		if p.variable == "" {
			continue
		}
		for _, c := range []byte(valueOf(p.variable)) {
			if c < ' ' || c == 0x7f {
				b = fmt.Appendf(b, "%%%02X", c)
			} else {
				b = append(b, c)
			}
		}
	}
	return Edit{r.name, strings.Trim(string(b), " ")}
}

// Edit replaces all fields of a name, in any spelling, with one field. If Value is empty, it only removes them.
type Edit struct{ Name, Value string }

// IsHost reports whether the edit is for the host, which protocols keep apart from the other fields.
func (e Edit) IsHost() bool { return strings.EqualFold(e.Name, "Host") }

// Edits are the changes to the header fields of one request.
type Edits []Edit

// Replace reports whether an edit replaces or removes the field, so that the request's own value must be dropped.
func (e Edits) Replace(name string) bool {
	return slices.ContainsFunc(e, func(edit Edit) bool { return SameName(edit.Name, name) })
}

// Host returns the host for the endpoint: the value of a Host edit, or else requestHost.
func (e Edits) Host(requestHost string) string {
	if i := slices.IndexFunc(e, Edit.IsHost); i >= 0 && e[i].Value != "" {
		return e[i].Value
	}
	return requestHost
}

// Added yields the fields that must be added to the request, except for the host.
func (e Edits) Added(yield func(name, value string) bool) {
	for _, edit := range e {
		if edit.Value != "" && !edit.IsHost() && !yield(edit.Name, edit.Value) {
			return
		}
	}
}

// belongsToProtocol reports whether a field is hop-by-hop (RFC 9110 section 7.6.1), or controls HTTP framing, WebSocket or gRPC.
func belongsToProtocol(name string) bool {
	switch strings.ToLower(name) {
	case "connection", "upgrade", "keep-alive", "proxy-connection", "te", "trailer", "transfer-encoding", "content-length", "expect":
		return true
	}
	return hasPrefix(name, "sec-websocket-") || hasPrefix(name, "grpc-")
}

func variableList() string {
	var names []string
	for _, v := range variables() {
		names = append(names, "$"+string(v))
	}
	return strings.Join(names, ", ")
}
