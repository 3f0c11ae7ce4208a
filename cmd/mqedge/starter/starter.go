// Package starter generates the recommended configuration files, which `mqedge init` writes. A [Setup] holds the operator's choices. The
// manual and the examples recommend the same settings, so a change here must be made there too.
package starter

import (
	"bytes"
	"cmp"
	"embed"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/template"
)

// HookSafeTopic is the recommended topic of the delivery check if there are hooks, because hook servers get no $SYS messages.
const HookSafeTopic = "$SYS/mqedge"

// MaxCheckedNodes is the largest cluster for which the delivery check is recommended. Its cost grows with the square of the nodes.
const MaxCheckedNodes = 30

// TickTime is the value of EMQX's node.dist_net_ticktime that is recommended for fast failover.
const TickTime = TickSeconds + "s"

// TickSeconds is [TickTime] for EMQX 4, where the key is an integer.
const TickSeconds = "60"

// OnDownComment is the comment for on_down: close.
const OnDownComment = "fast failover; EMQX needs node.dist_net_ticktime = " + TickTime + " (EMQX 4: " + TickSeconds + ")"

// DurableComment is the comment for move: live in front of EMQX 5 with durable sessions.
const DurableComment = "without live_move, which delays wills by up to 10 minutes in EMQX 5 with durable sessions"

// TranslateComment is the comment for live_move.translate.
const TranslateComment = "EMQX sees devices of MQTT 3 as MQTT 5 clients, so that they can move too"

// NoTranslateComment says why a live_move section does not translate.
const NoTranslateComment = "translate would stop EMQX's mqtt.ignore_loop_deliver from working"

// GraceComment returns the comment for live_move.grace. isNeeded says that the nodes end a clean session in a takeover.
func GraceComment(isOn, isNeeded bool) string {
	switch {
	case isOn:
		return "with a grace, wills come later, and shared subscriptions can lose messages when a worker stops"
	case isNeeded:
		return "clean sessions reconnect in a drain; grace: 1s moves them live, but can lose messages of shared subscriptions"
	}
	return "before EMQX 6, clean sessions move live without a grace"
}

// SidecarAdmin is the admin address of a sidecar. Another mqedge on the same host may have the default one.
const SidecarAdmin = "127.0.0.1:9902"

// The names of the files for the hosts of the nodes.
const (
	AgentName   = "agent.yaml"
	SidecarName = "sidecar.yaml"
)

//go:embed *.tmpl
var templates embed.FS

// Setup is the input for the templates: the operator's options for `mqedge init`, and what package survey has found out about the nodes.
type Setup struct {
	Nodes, Hooks []string // Addresses with ports.
	Bind         string
	Reach        Reach // Who can connect to Bind.

	// These take the place of Nodes if the nodes are discovered.
	Edges     []string // The gossip addresses of the edges, which all have the same port.
	NodePorts [][]int  // The ports of each node that an agent announces.
	Docker    bool     // Nodes are discovered from the local Docker Engine: by each agent, or by the edge if there are no agents.

	// These come from an existing configuration.
	Announced []Announcement // What the agent of one host announces.
	Occupied  []string       // Addresses in use. Generated listeners avoid their ports.

	RemoteNodes []string // Those of Nodes that are not on this host.
	DNS         bool     // The only item of Nodes is a name for the addresses of all nodes.

	Cert, Key       string // Without them, the listener has no TLS.
	TestCertificate bool

	LiveMoves     bool
	SessionExpiry string // EMQX's mqtt.session_expiry_interval; "" if it is not known.
	Grace         string // The live_move.grace that the operator asks for; "" is off.

	// These come from testing the nodes for live moves.
	LiveMoveSection bool   // The nodes were tested, and can have live_move.
	Translate       bool   // They do not have mqtt.ignore_loop_deliver.
	NeedsGrace      bool   // They would end a clean session in a live move, which live_move.grace prevents.
	DurableSessions bool   // They run EMQX 5 with durable sessions, and must not get live_move.
	TestCommand     string // The command that tests the nodes later, and adds the keys for live moves that the file lacks.

	FastFailover bool // The clients of a node that is down are disconnected.

	NoProxy   bool // The nodes do not expect the PROXY protocol.
	Delivery  DeliveryCheck
	EMQXNames map[string]string // The node names that EMQX has reported, by address in Nodes.
}

// File returns the configuration file. It is valid if the addresses and the certificate are.
func (s Setup) File() []byte { return s.render("mqedge.yaml.tmpl") }

// SidecarFile returns the configuration of an mqedge that serves the hooks of a node on another host.
func (s Setup) SidecarFile() []byte { return s.render("sidecar.yaml.tmpl") }

// NeedsSidecars reports whether some nodes cannot reach the hooks of the edge.
func (s Setup) NeedsSidecars() bool { return len(s.Hooks) > 0 && len(s.RemoteNodes) > 0 }

// EndpointNodes returns the node of each item of Nodes, preferably by the name that it has in EMQX.
func (s Setup) EndpointNodes() []string {
	names := s.NodeNames()
	for i, address := range s.Nodes {
		names[i] = cmp.Or(s.EMQXNames[address], names[i])
	}
	return names
}

// GraceValue returns live_move.grace as YAML. The key is never left out, because with translate that would mean 1s.
func (s Setup) GraceValue() string { return cmp.Or(s.Grace, `"off"`) }

func (s Setup) render(name string) []byte {
	var file bytes.Buffer
	functions := template.FuncMap{
		"value": Value, "host": hostOf, "port": portOf,
		"sidecarAdmin":       func() string { return SidecarAdmin },
		"agentAdmin":         func() string { return AgentAdmin },
		"durableComment":     func() string { return DurableComment },
		"translateComment":   func() string { return TranslateComment },
		"noTranslateComment": func() string { return NoTranslateComment },
		"graceComment":       GraceComment,
		"onDownComment":      func() string { return OnDownComment },
	}
	t := template.Must(template.New("").Funcs(functions).ParseFS(templates, "*.tmpl"))
	if err := t.ExecuteTemplate(&file, name, s); err != nil {
		panic(err) // Only a mistake in the template can cause it.
	}
	return file.Bytes()
}

// WithPort adds a port to a host name or an IP address. It leaves everything else as it is, including mistakes.
func WithPort(address, port string) string {
	host := address
	if strings.HasPrefix(host, "[") && strings.HasSuffix(host, "]") {
		host = host[1 : len(host)-1]
	}
	if _, err := netip.ParseAddr(host); err != nil && strings.Contains(address, ":") {
		return address
	}
	return net.JoinHostPort(host, port)
}

var plain = regexp.MustCompile(`^[\w/.][\w/.:@-]*\w$`)

// Value returns text as a YAML scalar, quoted if necessary. It escapes ${, so that mqedge does not expand it as a variable.
func Value(text string) string {
	isKeyword := slices.Contains([]string{"null", "true", "false"}, strings.ToLower(text))
	if plain.MatchString(text) && !isKeyword {
		return text
	}
	return strconv.Quote(strings.ReplaceAll(text, "${", "$${"))
}
