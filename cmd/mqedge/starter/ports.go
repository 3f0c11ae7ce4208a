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

// HookBind returns the address that EMQX is to call. It avoids the hook servers' ports, because they may run on this host.
func (s Setup) HookBind() string { return s.unusedAddress("127.0.0.1", hookPort) }

// PlainBind returns the address of the optional listener without TLS.
func (s Setup) PlainBind() string { return s.optionalBind(mqttPort) }

// WebSocketBind returns the address of the optional listener for WebSocket.
func (s Setup) WebSocketBind() string { return s.optionalBind(secureWebSocketPort) }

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

func (s Setup) optionalBind(port int) string {
	if mayHaveLocalNode := len(s.RemoteNodes) < len(s.Nodes) || s.Discovers(); mayHaveLocalNode {
		port += localNodePortOffset
	}
	return s.unusedAddress(hostOf(s.Bind), port)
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
