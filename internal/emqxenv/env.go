// Package emqxenv reads the environment variables that configure EMQX: the name of the node, and the ports that it listens on.
//
// Docker discovery and `mqedge doctor` use the package. It does not read EMQX's configuration files. So if a variable is missing, callers
// cannot assume that the setting has its default value.
package emqxenv

import (
	"cmp"
	"strconv"
	"strings"
)

// Variables that determine the ports at which nodes connect to each other.
const (
	NodeNameVariable     = "EMQX_NODE_NAME"
	RPCDiscoveryVariable = "EMQX_RPC__PORT_DISCOVERY"
)

// Ports at which EMQX nodes connect to each other. A node adds its [NodeNumber] to ClusterPort and RPCPort. See EMQX's ekka_dist.erl and
// gen_rpc_helper.erl.
const (
	ClusterPort   = 4370
	RPCPort       = 5370
	manualRPCPort = 5369 // with rpc.port_discovery: manual, the default in EMQX's image
)

// Env holds the variables of EMQX by their names in upper case. A nil Env has no variables.
type Env map[string]string

// Parse selects the variables of EMQX from a list of NAME=VALUE. After the prefix EMQX_, EMQX accepts names in either case.
func Parse(environ []string) Env {
	env := make(Env)
	for _, v := range environ {
		if name, value, ok := strings.Cut(v, "="); ok && strings.HasPrefix(name, "EMQX_") {
			env[strings.ToUpper(name)] = value
		}
	}
	return env
}

// Value returns the value of a variable without the quotes that HOCON needs around some values.
func (e Env) Value(name string) string { return unquote(e[name]) }

// NodeName returns the full name of the node, or "" if no variable sets it.
func (e Env) NodeName() string { return cmp.Or(e.Value(NodeNameVariable), e.Value("EMQX_NODE__NAME")) }

// RPCDiscovery returns how nodes find each other's RPC port: "manual", "stateless", or "" if no variable sets it.
func (e Env) RPCDiscovery() string { return e.keyword(RPCDiscoveryVariable) }

// ManualRPCPort returns the RPC port that the node uses if its [Env.RPCDiscovery] is manual.
func (e Env) ManualRPCPort() int {
	return cmp.Or(parsePort(e.Value("EMQX_RPC__SERVER_PORT")), parsePort(e.Value("EMQX_RPC__TCP_SERVER_PORT")), manualRPCPort)
}

// keyword returns a value that is not case-sensitive, in lower case.
func (e Env) keyword(name string) string { return strings.ToLower(e.Value(name)) }

// NodeNumber returns the number before the @ in a node's name, such as 2 for emqx2@host, or 0. As in EMQX, the result is modulo 60000.
func NodeNumber(node string) int {
	name, _, _ := strings.Cut(node, "@")
	digits := name[len(strings.TrimRight(name, "0123456789")):]
	n := 0
	for _, d := range digits {
		n = (n*10 + int(d-'0')) % 60000
	}
	return n
}

// IsNetworkSetting reports whether a variable only sets the node's name, an address or a port, or enables something. Other variables may
// hold a password or the cluster's cookie.
func IsNetworkSetting(name string) bool {
	for _, suffix := range []string{"__BIND", "__ENABLE", "__ENABLED", "_SERVER_PORT"} {
		if strings.HasSuffix(name, suffix) {
			return true
		}
	}
	return name == NodeNameVariable || name == "EMQX_NODE__NAME" || name == RPCDiscoveryVariable || isListenerV4(name)
}

func unquote(s string) string { return strings.Trim(strings.TrimSpace(s), `"'`+" ") }

// parsePort returns 0 if text is not a port.
func parsePort(text string) int {
	n, err := strconv.ParseUint(strings.TrimSpace(text), 10, 16)
	if err != nil {
		return 0
	}
	return int(n)
}
