// Package starter has the recommended configuration, which `mqedge init` writes. The manual and the examples agree with it.
package starter

import (
	"bytes"
	_ "embed"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/template"
)

// HookSafeTopic is the recommended topic of the delivery check for users of hooks.
const HookSafeTopic = "$SYS/mqedge"

const firstHookPort = 9000

//go:embed mqedge.yaml.tmpl
var text string

// Setup has the choices. The zero value of each optional field is the recommendation.
type Setup struct {
	Nodes, Hooks []string // Addresses with ports.
	Bind         string

	Cert, Key       string // Without them, the listener has no TLS.
	TestCertificate bool

	LiveMoves    bool
	NoProxy      bool   // The nodes do not expect the PROXY protocol.
	CheckRefused bool   // They do not let the delivery check work without a login.
	Topic        string // Of the delivery check; "" is the default.
}

// File returns the configuration file. It is valid if the addresses and the certificate are.
func (s Setup) File() []byte {
	var file bytes.Buffer
	t := template.Must(template.New("").Funcs(template.FuncMap{"value": value, "node": NodeName}).Parse(text))
	if err := t.Execute(&file, s); err != nil {
		panic(err) // Only a mistake in the template can cause it.
	}
	return file.Bytes()
}

// HookBind returns the address that EMQX is to call. Its port is not that of a hook server, which may be on this host.
func (s Setup) HookBind() string {
	for port := firstHookPort; ; port++ {
		suffix := ":" + strconv.Itoa(port)
		hasPort := func(address string) bool { return strings.HasSuffix(address, suffix) }
		if !hasPort(s.Bind) && !slices.ContainsFunc(s.Hooks, hasPort) {
			return "127.0.0.1" + suffix
		}
	}
}

// NodeName returns the name of the node with an index.
func NodeName(index int) string { return "node" + strconv.Itoa(index+1) }

// WithPort adds a port to a host name or an IP address. It leaves everything else as it is, including mistakes.
func WithPort(address, port string) string {
	host := strings.Trim(address, "[]")
	if _, err := netip.ParseAddr(host); err != nil && strings.Contains(address, ":") {
		return address
	}
	return net.JoinHostPort(host, port)
}

var plain = regexp.MustCompile(`^[\w/.][\w/.:-]*\w$`)

// value returns a text as YAML, in which nothing is expanded.
func value(text string) string {
	if plain.MatchString(text) && strings.ContainsAny(text, "./:") { // A bare word could mean null.
		return text
	}
	return strconv.Quote(strings.ReplaceAll(text, "${", "$${"))
}
