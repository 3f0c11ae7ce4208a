package starter

import (
	"net"
	"slices"
	"strconv"
)

// EMQX's default ports, and the conventional port of a hook server.
const (
	mqttPort            = 1883
	webSocketPort       = 8083
	secureWebSocketPort = 8084
	hookPort            = 9000
)

// localNodePortOffset is added to a usual port, because a node on this host may already listen there.
const localNodePortOffset = 10000

// Reach says who can connect to the listener for devices.
type Reach int

// Except with NamedHost, init has chosen the host of the address.
const (
	NamedHost      Reach = iota // The operator has named the host.
	ThisHost                    // The listener is on loopback.
	PublishedPorts              // It is on all addresses of a container, so Docker's -p decides.
	AllHosts                    // It is on all addresses.
)

// IsPrivate reports whether init has kept other hosts out by choosing loopback.
func (s Setup) IsPrivate() bool { return s.Reach == ThisHost }

// IsBehindDockerPorts reports whether init has left it to Docker's -p to keep other hosts out.
func (s Setup) IsBehindDockerPorts() bool { return s.Reach == PublishedPorts }

// PublicBind returns the address at which the listener for devices would accept all hosts.
func (s Setup) PublicBind() string { return net.JoinHostPort("0.0.0.0", portOf(s.Bind)) }

// HookBind returns the address that EMQX is to call. It avoids the hook servers' ports, because they may run on this host.
func (s Setup) HookBind() string { return s.unusedAddress("127.0.0.1", hookPort) }

// PlainBind returns the address of the optional listener without TLS. A certificate is no reason to open it to other hosts.
func (s Setup) PlainBind() string {
	if s.Reach == AllHosts {
		return s.optionalBind("127.0.0.1", mqttPort)
	}
	return s.optionalBind(hostOf(s.Bind), mqttPort)
}

// WebSocketBind returns the address of the optional listener for WebSocket.
func (s Setup) WebSocketBind() string { return s.optionalBind(hostOf(s.Bind), secureWebSocketPort) }

// WebSocketNodes returns a proposal for the address of each node's WebSocket listener. Nodes on one host get consecutive ports.
func (s Setup) WebSocketNodes() (addresses []string) {
	earlier := make(map[string]int)
	for _, node := range s.Nodes {
		host := hostOf(node)
		addresses = append(addresses, net.JoinHostPort(host, strconv.Itoa(webSocketPort+earlier[host])))
		earlier[host]++
	}
	return addresses
}

func (s Setup) optionalBind(host string, port int) string {
	if mayHaveLocalNode := len(s.RemoteNodes) < len(s.Nodes) || s.Discovers(); mayHaveLocalNode {
		port += localNodePortOffset
	}
	return s.unusedAddress(host, port)
}

// unusedAddress returns an address with the first port, from this one on, that nothing else in the setup may have on this host.
func (s Setup) unusedAddress(host string, port int) string {
	used := make(map[string]bool)
	for _, address := range slices.Concat([]string{s.Bind}, s.Hooks, s.Nodes, s.Occupied) {
		if !slices.Contains(s.RemoteNodes, address) {
			used[portOf(address)] = true
		}
	}
	for _, announced := range slices.Concat(s.NodePorts...) {
		used[strconv.Itoa(announced)] = true
	}
	for used[strconv.Itoa(port)] {
		port++
	}
	return net.JoinHostPort(host, strconv.Itoa(port))
}

// hostOf returns "" for an invalid address, which the check of the file reports. So does portOf.
func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}

func portOf(address string) string {
	_, port, _ := net.SplitHostPort(address)
	return port
}
